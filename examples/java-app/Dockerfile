#   docker build -t java-wordcount:1 examples/java-app
FROM maven:3.10-eclipse-temurin-25 AS build
WORKDIR /src
COPY . .
RUN mvn --batch-mode compile dependency:copy-dependencies

FROM eclipse-temurin:25-jre
COPY --from=build /src/target/dependency /app/lib
COPY --from=build /src/target/classes /app/classes
USER 65532:65532
ENTRYPOINT ["java", "-cp", "/app/classes:/app/lib/*", "example.WordCount"]
