version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      # Spring Boot releases these together.
      runtime:
        patterns:
          - "io.lettuce:*"
          - "io.netty:*"
          - "io.projectreactor:*"
          - "org.springframework*"
      other:
        patterns:
          - "*"
        update-types:
          - minor
          - patch
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: npm
    directory: /core/src/test/resources/io/monolock/interop
    schedule:
      interval: monthly
