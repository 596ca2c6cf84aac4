// Package ours tests features that the official suite does not test. It uses the framework and the base manifests of that suite.
package ours

import (
	"embed"
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/gateway-api/conformance"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

//go:embed manifests
var manifests embed.FS

var examples = flag.String("examples", "../../../../api/examples", "Folder of the examples")

var tests = []suite.ConformanceTest{
	HTTPRouteExternalAuth,
	GatewayListenerFilters,
	XBackendExternalHostname,
	XBackendEndpointSelector,
	XBackendTrafficPolicyRetryBudget,
	ClusterTrustBundle,
	GatewayAddressRoutability,
	RouteFilter,
	ClientPolicy,
	Policies,
	HTTPRouteSessionPersistence,
}

func TestConformance(t *testing.T) {
	options := conformance.DefaultOptions(t)
	options.ManifestFS = append(options.ManifestFS, manifests, os.DirFS(*examples))
	options.ConformanceProfiles = nil
	// One binary tests the CRDs of v1.6 and of v1.7.
	options.AllowCRDsMismatch = true
	s, err := suite.NewConformanceTestSuite(options)
	require.NoError(t, err)
	// For a single test, the suite applies the base manifests only if the test has this feature.
	for i := range tests {
		tests[i].Features = append(tests[i].Features, "Gateway")
	}
	s.Setup(t, tests)
	require.NoError(t, s.Run(t, tests))
}
