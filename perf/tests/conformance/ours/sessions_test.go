package ours

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

var HTTPRouteSessionPersistence = suite.ConformanceTest{
	ShortName:   "HTTPRouteSessionPersistence",
	Description: "A session keeps its pod, by cookie or by header, and continues on another pod when that one is gone",
	Test: func(t *testing.T, s *suite.ConformanceTestSuite) {
		apply(t, s, "manifests/sessions-"+crdVersion(t, s)+".yaml")
		url := "http://" + addressOf(t, s, "same-namespace", "sessions")

		t.Run("new sessions use all pods of both backends", func(t *testing.T) {
			pods := map[string]bool{}
			eventually(t, func(c *assert.CollectT) {
				if r := (request{url: url + "/unnamed"}).send(); r.StatusCode == 200 {
					pods[r.echo.Pod] = true
				}
				require.Len(c, pods, 4)
			})
		})
		t.Run("only a permanent cookie has a lifetime", func(t *testing.T) {
			for path, seconds := range map[string]int{"/permanent": 3600, "/unnamed": 0} {
				cookie, _ := mustBeginSession(t, request{url: url + path}.mustGet(t, 200))
				assert.Equal(t, seconds, cookie.MaxAge)
				assert.Equal(t, "/", cookie.Path)
			}
		})
		t.Run("a header keeps the pod", func(t *testing.T) {
			first := request{url: url + "/header"}.mustGet(t, 200)
			mustKeepPod(t, request{url: url + "/header", headers: headers{"X-Session": first.Header.Get("X-Session")}}, first.echo.Pod)
		})
		t.Run("a session survives the loss of its pod", func(t *testing.T) {
			first := request{url: url + "/permanent"}.mustGet(t, 200)
			cookie, next := mustBeginSession(t, first)
			assert.Equal(t, "session", cookie.Name)
			require.NoError(t, s.Client.Delete(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: first.echo.Pod}}))
			var moved response
			eventually(t, func(c *assert.CollectT) {
				moved = next.send()
				assert.Equal(t, 200, moved.StatusCode, moved.text)
				require.NotEqual(c, first.echo.Pod, moved.echo.Pod)
			})
			assert.Contains(t, moved.echo.Pod, first.echo.Pod[:len("infra-backend-v1")])
			mustBeginSession(t, moved)
		})
	},
}

// mustBeginSession checks that a response sets a cookie that keeps its pod. Returns the cookie, and a request with it.
func mustBeginSession(t *testing.T, first response) (*http.Cookie, request) {
	t.Helper()
	require.Len(t, first.Cookies(), 1)
	cookie := first.Cookies()[0]
	next := request{url: first.Request.URL.String(), headers: headers{"Cookie": cookie.Name + "=" + cookie.Value}}
	mustKeepPod(t, next, first.echo.Pod)
	return cookie, next
}

func mustKeepPod(t *testing.T, r request, pod string) {
	t.Helper()
	for range 30 {
		next := r.send()
		require.Equal(t, pod, next.echo.Pod, next.text)
		require.Equal(t, r.headers["Cookie"], next.echo.Headers.Get("Cookie"))
		require.Empty(t, next.Cookies())
	}
}
