// Only files of this module are used: its CRDs. Do not run `go mod tidy`, which would remove it.
module shardway.dev/perf/neighbours/tools/prometheus-operator

go 1.27.3

require github.com/prometheus-operator/prometheus-operator v0.93.0
