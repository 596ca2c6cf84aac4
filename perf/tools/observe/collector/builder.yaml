# The other files of this folder are generated from this one:
#   go run go.opentelemetry.io/collector/cmd/builder@v0.165.0 --config builder.yaml --skip-compilation
dist:
  name: otelcol
  module: shardway.dev/otelcol
  description: OpenTelemetry Collector for cargo xtask observe
  output_path: .
receivers:
  - gomod: go.opentelemetry.io/collector/receiver/otlpreceiver v0.165.0
exporters:
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/exporter/fileexporter v0.165.0
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/exporter/prometheusexporter v0.165.0
