package packaged

import (
	"fmt"
	"strings"
	"testing/fstest"

	"github.com/capstan-dev/capstan/cluster"
)

// The network of the machine that builds the image may have root certificates of its own.
const maven = `FROM debian:bookworm-slim AS jars
RUN mkdir -p /usr/share/man/man1 \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends maven ca-certificates
COPY roots.pem /usr/local/share/ca-certificates/all.pem
RUN cd /usr/local/share/ca-certificates \
 && awk '/BEGIN CERT/ { n++ } n { print > ("root-" n ".crt") }' all.pem \
 && update-ca-certificates
COPY pom.xml /src/
ARG VERSION
RUN mvn -B -q -f /src/pom.xml -Drelease=%s dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=/jars \
 && rm -f /jars/*-osx-* /jars/*-macos-* /jars/*-windows-* /jars/*.dll /jars/*.dylib

`

// newestOf is the release that a user has chosen. As in the tag of an image, 4.1 stands for the newest 4.1.x.
const newestOf = `"$(echo "$VERSION" | sed -E 's/^[0-9]+(\.[0-9]+)?$/[&,&.999]/')"`

// Maven installs Java, and copies the dependencies of a pom.xml into a folder. The version
// is the property "release" of the pom.xml. The lines in `more` end the Dockerfile.
func Maven(image cluster.Image, pom []byte, version, folder string, more ...string) cluster.Image {
	java := fmt.Sprintf(debian, "openjdk-17-jre-headless")
	image.Version, image.Roots = version, true
	chosen := image
	chosen.Files = mavenFiles(pom, newestOf, java, folder, more)
	image.Files, image.Releases = mavenFiles(pom, "$VERSION", java, folder, more), &chosen
	return image
}

// MavenOnJava is Maven for a server of which some releases do not run on Debian's Java. If there is micromamba,
// a chosen release gets its Java from conda-forge. `java` is a shell command that prints its version for $VERSION.
func MavenOnJava(java string, image cluster.Image, pom []byte, version, folder string, more ...string) cluster.Image {
	image = Maven(image, pom, version, folder, more...)
	install := strings.Replace(fmt.Sprintf(conda, "openjdk"), "$VERSION", "$("+java+")", 1)
	files, ok := addMicromamba(mavenFiles(pom, newestOf, install, folder, more))
	if ok {
		image.Releases.Files = files
	}
	return image
}

func mavenFiles(pom []byte, release, java, folder string, more []string) fstest.MapFS {
	files := dockerfile(fmt.Sprintf(maven, release) + java + "COPY --from=jars /jars " + folder + "\n" + strings.Join(more, "\n"))
	files["pom.xml"] = &fstest.MapFile{Data: pom}
	return files
}

// Jars puts artifacts like org.slf4j:slf4j-simple:1.7.36, and all that they need, into lib in the working directory.
// The first one names the image, and its version is the release.
func Jars(image cluster.Image, artifacts ...string) cluster.Image {
	const (
		project = "<project><modelVersion>4.0.0</modelVersion><groupId>dev.capstan</groupId><artifactId>server</artifactId>" +
			"<version>1</version><dependencies>\n%s</dependencies></project>\n"
		dependency = "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n"
	)
	var dependencies, release string
	for i, artifact := range artifacts {
		group, rest, _ := strings.Cut(artifact, ":")
		name, version, _ := strings.Cut(rest, ":")
		if i == 0 {
			image.Name, release, version = "capstan-maven-"+strings.ToLower(name), version, "${release}"
		}
		dependencies += fmt.Sprintf(dependency, group, name, version)
	}
	return Maven(image, fmt.Appendf(nil, project, dependencies), release, "/opt/lib", "WORKDIR /opt")
}
