// Only files of this module are used: its health scripts. Do not run `go mod tidy`, which would remove it.
module shardway.dev/perf/neighbours/tools/argo-cd

go 1.27.3

require github.com/argoproj/argo-cd/v3 v3.6.4
