// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.lettuce.core.RedisURI;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses a Redis URL, also for the Spring Boot starter. Lettuce silently misreads an authority that
 * {@link URI} cannot split into host and port, so the address is parsed here. Errors never quote
 * the URL or carry the parser's exception, because any part of a malformed URL may be a password.
 */
public final class RedisUrl {

  private static final Pattern ADDRESS =
      Pattern.compile("(?<host>\\[.+]|[^:,=]+)(?::(?:0*(?<port>\\d{1,5}))?)?");
  private static final Pattern DATABASE = Pattern.compile("/?|/\\+?0*\\d{1,9}");
  private static final Pattern ENDS_WITH_PORT = Pattern.compile(".*:\\d+");
  private static final Pattern ANY_PARAMETER = Pattern.compile("[\\w.-]+=[^&;]*");
  private static final Pattern TEXT_PARAMETER =
      Pattern.compile("(?i)(clientName|libraryName|libraryVersion|sentinelMasterId)=[^&;]*");

  /** How other clients ask for TLS. Lettuce ignores these parameters. */
  private static final Pattern TLS_PARAMETER =
      Pattern.compile(
          "(?i)[&;](use|enable)?[_-]?(ssl|tls)([_.-]?(enabled?|mode|cert_reqs))?"
              + "(=(true|1|yes|on|(cert_)?required?))?([&;]|$)");

  /** An at sign before a host with a port, a second host, a database or parameters. */
  private static final Pattern AT_ADDRESS = Pattern.compile("@[^&;]*[:,/?]");

  /** The end of an authority that is a host and port rather than a username and some digits. */
  private static final Pattern EVIDENT_ADDRESS =
      Pattern.compile(".*(?::2?6379|(?:[@.][^:]*|]|localhost|:\\d+,[^:]+):\\d+)");

  public static final String ENCODE_PASSWORD =
      "the password seems to contain #, / or ?; write these as %23, %2F and %3F"
          + " (and an @ after the host as %40)";
  private static final String SEVERAL_HOSTS =
      "; list Sentinels after redis-sentinel://, and for a cluster use a RedisClusterClient or"
          + " spring.data.redis.cluster.nodes instead of a URL";
  private static final int MAX_PORT = 65_535;

  private final String name;
  private final String otherFix;

  /**
   * Creates a parser.
   *
   * @param name what errors call the URL
   * @param otherFix how to supply a password without encoding it
   */
  public RedisUrl(String name, String otherFix) {
    this.name = name;
    this.otherFix = otherFix;
  }

  /** Throws {@link IllegalArgumentException} if the URL is invalid. */
  public RedisURI parse(String text) {
    return parse(text, false);
  }

  /**
   * Throws {@link IllegalArgumentException} if the URL is invalid.
   *
   * @param forcesTls whether the caller turns TLS on, whatever the scheme is
   */
  public RedisURI parse(String text, boolean forcesTls) {
    URI url = text.contains(":/") ? toUri(text.strip().replaceFirst("^valkey", "redis")) : null;
    if (url == null || url.getScheme() == null || url.isOpaque()) {
      throw invalid(
          "the scheme is missing: it does not start with redis://, rediss:// or redis-sentinel://");
    }
    if (hasStrayAtSign(url)) {
      throw invalid(ENCODE_PASSWORD + ", or " + otherFix);
    }
    if (url.getScheme().endsWith("socket")) {
      return toRedisUri(url);
    }
    String authority = url.getAuthority();
    if (authority == null) {
      throw invalid("it has no host");
    }
    if (!DATABASE.matcher(url.getPath()).matches()) {
      throw invalid("the database is not a number");
    }
    RedisURI uri = toRedisUri(url);
    if (!uri.isSsl() && !forcesTls && TLS_PARAMETER.matcher("&" + url.getQuery()).find()) {
      throw invalid(
          "it asks for TLS with a parameter, which has no effect; start it with "
              + (uri.getSentinels().isEmpty() ? "rediss://" : "rediss-sentinel://"));
    }
    if (uri.getSentinels().isEmpty()) {
      setAddress(uri, authority.substring(authority.lastIndexOf('@') + 1));
    }
    return uri;
  }

  /** Returns whether another parser has taken a part of the URL's credentials for this address. */
  public static boolean isPartOfCredentials(String text, String host, int port) {
    URI url;
    try {
      url = new URI(text);
    } catch (URISyntaxException e) {
      return false; // No address can have been taken from it.
    }
    return url.isAbsolute()
        && host.equals(url.getHost())
        && port == url.getPort()
        && !EVIDENT_ADDRESS.matcher(url.getRawAuthority()).matches()
        && hasStrayAtSign(url);
  }

  /**
   * An unencoded delimiter in the password ends the authority early, and leaves the at sign behind
   * it. An at sign is expected there only in a master name and in the value of a parameter, unless
   * the text after it looks more like an address than the authority does.
   */
  private static boolean hasStrayAtSign(URI url) {
    String authority = url.getRawAuthority();
    if (url.getScheme().endsWith("socket")) {
      return url.getRawPath().contains("@/");
    }
    if (authority == null) {
      return false;
    }
    String query = TEXT_PARAMETER.matcher(String.valueOf(url.getRawQuery())).replaceAll("");
    String fragment = String.valueOf(url.getRawFragment());
    if (!EVIDENT_ADDRESS.matcher(authority).matches()
        && AT_ADDRESS.matcher(query + "&" + fragment).find()) {
      return true;
    }
    if (ENDS_WITH_PORT.matcher(authority).matches()) {
      query = ANY_PARAMETER.matcher(query).replaceAll("");
    }
    boolean isMasterName =
        url.getScheme().endsWith("sentinel") && !TEXT_PARAMETER.matcher(fragment).find();
    return (url.getRawPath() + query + (isMasterName ? "" : fragment)).contains("@");
  }

  private void setAddress(RedisURI uri, String hostAndPort) {
    Matcher address = ADDRESS.matcher(hostAndPort);
    if (!address.matches()) {
      // Text with an equals sign is a connection string, and may contain a password.
      throw invalid(
          "it must have exactly one host, with an optional numeric port"
              + (hostAndPort.contains("=") ? "" : SEVERAL_HOSTS));
    }
    String digits = address.group("port");
    int port = digits == null ? RedisURI.DEFAULT_REDIS_PORT : Integer.parseInt(digits);
    if (port < 1 || port > MAX_PORT) {
      throw invalid("the port is not between 1 and " + MAX_PORT);
    }
    uri.setHost(address.group("host"));
    uri.setPort(port);
  }

  private URI toUri(String text) {
    try {
      return new URI(text);
    } catch (URISyntaxException e) {
      throw invalid(
          "it is malformed ("
              + e.getReason()
              + "); remove quotes and comments, and percent-encode special characters in the"
              + " password or "
              + otherFix);
    }
  }

  private RedisURI toRedisUri(URI url) {
    try {
      return RedisURI.create(url);
    } catch (RuntimeException e) {
      throw invalid(
          "its scheme, address or a parameter is invalid, or a Sentinel URL lacks #master-name");
    }
  }

  private IllegalArgumentException invalid(String reason) {
    return new IllegalArgumentException(
        name + " must be like redis://user:password@host:6379/0, but " + reason);
  }
}
