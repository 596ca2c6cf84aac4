package ours

import (
	"encoding/base64"
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

var Policies = suite.ConformanceTest{
	ShortName:   "Policies",
	Description: "A SecurityPolicy follows its Secret, and the shards of a Gateway share a rate limit",
	Manifests:   []string{"manifests/policies.yaml"},
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		kind := func(name string) schema.GroupVersionKind {
			return schema.FromAPIVersionAndKind("shardway.dev/v1alpha1", name)
		}
		url := "http://" + addressOf(t, s, "policies", "policies")
		mustHaveConditions(t, s, object(kind("SecurityPolicy"), "staff"), "ResolvedRefs=True/ResolvedRefs", "Programmed=True/Programmed")
		mustHaveConditions(t, s, object(kind("TrafficPolicy"), "limited"), "Programmed=True/Programmed")
		mustHaveConditions(t, s, object(kind("BackendPolicy"), "checked"), "Accepted=True/Accepted", "Accepted=False/TargetNotFound")
		mustHaveConditions(t, s, object(routeKind, "policies"), "shardway.dev/SecurityPolicyAffected=True/Affected")

		credentials := "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))
		ann := request{url: url + "/staff", headers: headers{"Authorization": credentials, "X-User": "root"}}
		assert.Equal(t, []string{"ann"}, ann.mustGet(t, 200).echo.Headers["X-User"])
		request{url: ann.url}.mustGet(t, 401)

		// Shards learn each other's addresses shortly after the first limit, so each attempt has a bucket of its own.
		attempt := 0
		eventually(t, func(c *assert.CollectT) {
			attempt++
			limited := request{url: url, headers: headers{"X-Client": strconv.Itoa(attempt)}}
			require.Equal(c, 20, admittedOnOneConnection(c, limited, 30), "one shard can use the whole limit")
			time.Sleep(200 * time.Millisecond)
			for range 20 {
				require.Equal(c, 429, limited.send().StatusCode, "the other shards know the count")
			}
		})

		require.NoError(t, s.Client.Delete(t.Context(), object(schema.FromAPIVersionAndKind("v1", "Secret"), "policy-users")))
		ann.mustGet(t, 500)
		mustHaveConditions(t, s, object(kind("SecurityPolicy"), "staff"), "ResolvedRefs=False/Invalid", "Programmed=False/Invalid")
	},
}

func admittedOnOneConnection(c *assert.CollectT, r request, requests int) (admitted int) {
	client := http.Client{Transport: &http.Transport{}, Timeout: 30 * time.Second}
	defer client.CloseIdleConnections()
	for range requests {
		outgoing, err := http.NewRequest(http.MethodGet, r.url, nil)
		require.NoError(c, err)
		for name, value := range r.headers {
			outgoing.Header.Set(name, value)
		}
		received, err := client.Do(outgoing)
		require.NoError(c, err)
		_, err = io.Copy(io.Discard, received.Body)
		require.NoError(c, err)
		require.NoError(c, received.Body.Close())
		if received.StatusCode == http.StatusOK {
			admitted++
		}
	}
	return admitted
}
