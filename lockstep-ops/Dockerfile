# The lockstep command in a container. Build it in a folder that has only this file and the .deb: docker build -t lockstep .
FROM debian:stable-slim
COPY lockstep_*_all.deb /tmp/
# The package of Java needs this folder, which a slim image may lack.
RUN mkdir -p /usr/share/man/man1 \
 && apt-get update \
 && apt-get install -y --no-install-recommends /tmp/lockstep_*_all.deb \
 && rm -rf /tmp/lockstep_*_all.deb /var/lib/apt/lists/* \
 && useradd --uid 10001 --home-dir /var/lib/lockstep --create-home lockstep
USER 10001
# sync keeps its spool in the working directory. Mount a volume here, or a new container copies everything again.
WORKDIR /var/lib/lockstep
ENTRYPOINT ["lockstep"]
