// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathConstants;
import javax.xml.xpath.XPathFactory;
import org.w3c.dom.Document;
import org.w3c.dom.NodeList;

/** A POM file as written, without inherited elements. */
record Pom(Document document) {

  /** The root of this checkout. */
  static final Path ROOT = Path.of("..", "..");

  static Pom of(Path file) {
    try {
      return new Pom(
          DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(file.toFile()));
    } catch (Exception e) {
      throw new IllegalArgumentException(file.toString(), e);
    }
  }

  static Pom ofModule(String folder) {
    return of(ROOT.resolve(folder).resolve("pom.xml"));
  }

  /** Returns the location of the POM that a module publishes. */
  static Path flattened(String folder) {
    return ROOT.resolve(folder).resolve("target/.flattened-pom.xml");
  }

  /** The folders of the modules that a release deploys. */
  static List<String> publishedModules() {
    return of(ROOT.resolve("pom.xml")).texts("/project/modules/module").stream()
        .filter(
            folder ->
                !ofModule(folder).texts("/project/properties/maven.deploy.skip").contains("true"))
        .toList();
  }

  String artifact() {
    return text("/project/artifactId");
  }

  /** Returns the text of the only element that matches the XPath. */
  String text(String path) {
    List<String> found = texts(path);
    if (found.size() != 1) {
      throw new IllegalArgumentException(path + " occurs " + found.size() + " times");
    }
    return found.get(0);
  }

  List<String> texts(String path) {
    try {
      NodeList nodes =
          (NodeList)
              XPathFactory.newInstance()
                  .newXPath()
                  .evaluate(path, document, XPathConstants.NODESET);
      return IntStream.range(0, nodes.getLength())
          .mapToObj(i -> nodes.item(i).getTextContent().strip())
          .toList();
    } catch (Exception e) {
      throw new IllegalArgumentException(path, e);
    }
  }
}
