# Run "make dist". The build context is dist/.
FROM docker.io/library/debian:stable-slim
# A mounted repository belongs to another user, which Git rejects by default.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates git && rm -rf /var/lib/apt/lists/* && \
    git config --system safe.directory '*'
ARG TARGETARCH
ARG REPOSITORY
ADD kubectl-mesh_audit_linux_${TARGETARCH}.tar.gz /opt/mesh-audit/
LABEL org.opencontainers.image.source=https://github.com/${REPOSITORY} org.opencontainers.image.licenses=Apache-2.0
USER 65532:65532
ENV HOME=/tmp PATH=/opt/mesh-audit:/usr/local/bin:/usr/bin:/bin
WORKDIR /repo
ENTRYPOINT ["kubectl-mesh_audit"]
