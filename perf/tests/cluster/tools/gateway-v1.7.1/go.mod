// Only manifests are read from these modules: the CRDs of v1.7.1, and the images of the suite v1.7.0.
module shardway.dev/perf/cluster/tools/gateway-v1.7.1

go 1.27.3

require (
	sigs.k8s.io/gateway-api v1.7.1
	sigs.k8s.io/gateway-api/conformance v1.7.0
)
