{{- $labels := "{app.kubernetes.io/name: ingress-nginx, app.kubernetes.io/instance: ingress-nginx, app.kubernetes.io/component: controller}" }}
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: nginx, labels: {{ $labels }}}
spec: {controller: k8s.io/ingress-nginx}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: ingress-nginx-controller, labels: {{ $labels }}}
# No client of the test is in this range.
data: {whitelist-source-range: 192.0.2.0/24}
---
apiVersion: v1
kind: Service
metadata: {name: ingress-nginx-controller, labels: {{ $labels }}}
spec:
  type: LoadBalancer
  selector: {{ $labels }}
  ports: [{name: http, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ingress-nginx-controller, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata: {labels: {{ $labels }}}
    spec:
      containers:
      - name: controller
        image: ingress-nginx:dev
        args: [/nginx-ingress-controller, --ingress-class=nginx, --configmap=ingress-nginx/ingress-nginx-controller, --http-port=8080, --https-port=8443]
        # Go then trusts the API server.
        env: [{name: SSL_CERT_FILE, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: ingress-nginx}
rules:
- {apiGroups: [""], resources: [configmaps, secrets, services], verbs: [get]}
- {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list]}
- {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: ingress-nginx}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ingress-nginx}
subjects: [{kind: ServiceAccount, name: default, namespace: ingress-nginx}]
