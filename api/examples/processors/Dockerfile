# Image of the firewall. In this folder:
#   CGO_ENABLED=0 go build -o waf ./shardway-waf && docker build -t shardway/waf:example .
FROM scratch
COPY waf /shardway-waf
USER 65532:65532
ENTRYPOINT ["/shardway-waf"]
