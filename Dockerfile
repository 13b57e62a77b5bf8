# Run "make dist image". The build context is dist/.
FROM alpine:3
# A mounted repository belongs to another user, which Git rejects by default.
RUN apk add --no-cache ca-certificates git && git config --system safe.directory '*'
ARG TARGETARCH
ADD kubectl-mesh_audit_linux_${TARGETARCH}.tar.gz /usr/local/bin/
LABEL org.opencontainers.image.source=https://github.com/mesh-audit/mesh-audit org.opencontainers.image.licenses=Apache-2.0
USER 65532:65532
ENV HOME=/tmp
WORKDIR /repo
ENTRYPOINT ["kubectl-mesh_audit"]
