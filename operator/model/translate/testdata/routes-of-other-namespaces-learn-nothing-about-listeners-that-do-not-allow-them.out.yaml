gateways:
  team-b/private:
    gateway:
      generation: 1
      tenant:
        Namespace: team-b
      uid: uid-of-private
    listener secret-project:
      hostname: secret-project.test
      port: 8443
      protocol: Http
  team-b/web:
    HTTPRoute team-x/accepted rule 0:
      attachments:
      - hosts:
        - host: "*.open.test"
        listeners:
        - open
      created_at: 1704067200
      matches:
      - path:
          Prefix: /
    gateway:
      generation: 1
      tenant:
        Namespace: team-b
      uid: uid-of-web
    listener open:
      hostname: "*.open.test"
      port: 80
      protocol: Http
    listener secret-project:
      hostname: secret-project.test
      port: 8443
      protocol: Http
statuses:
  Gateway team-b/private:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    listener secret-project:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  Gateway team-b/web:
    conditions:
    - "Accepted=True Accepted @1: all listeners are accepted"
    - "ResolvedRefs=False ListenersNotResolved @1: references of these listeners are not resolved: secure"
    listener open:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener secret-project:
      attachedRoutes: 0
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: true
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
    listener secure:
      attachedRoutes: 1
      conditions:
      - "Accepted=True Accepted @1: the listener is valid"
      - "ResolvedRefs=False InvalidCertificateRef @1: tls.certificateRefs[0]: Secret team-b/secret-name does not exist; the listener is waiting for it"
      - "Conflicted=False NoConflicts @1: the listener does not conflict with others"
      servable: false
      supportedKinds:
      - HTTPRoute
      - GRPCRoute
  HTTPRoute team-x/accepted:
  - conditions:
    - "Accepted=True Accepted @1: the route is accepted, but listener secure is not served: see the status of the parent"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web
    served: true
  HTTPRoute team-x/guesses-a-right-name:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway team-b/private allows HTTPRoutes from namespace team-x; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/private section secret-project
    served: false
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-b/web has no listener with name secret-project for namespace team-x; its listeners for namespace team-x are: open (*.open.test:80), secure (*.open.test:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web section secret-project
    served: false
  HTTPRoute team-x/guesses-hosts:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway team-b/private allows HTTPRoutes from namespace team-x; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/private
    served: false
  - conditions:
    - "Accepted=False NoMatchingListenerHostname @1: the route's hostnames (other.test) match no listener of Gateway team-b/web; its listeners for namespace team-x are: open (*.open.test:80), secure (*.open.test:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web
    served: false
  HTTPRoute team-x/guesses-names:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway team-b/private allows HTTPRoutes from namespace team-x; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/private section zzz
    served: false
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-b/web has no listener with name zzz for namespace team-x; its listeners for namespace team-x are: open (*.open.test:80), secure (*.open.test:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web section zzz
    served: false
  HTTPRoute team-x/guesses-ports:
  - conditions:
    - "Accepted=False NotAllowedByListeners @1: no listener of Gateway team-b/private allows HTTPRoutes from namespace team-x; check its allowedRoutes"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/private port 1
    served: false
  - conditions:
    - "Accepted=False NoMatchingParent @1: Gateway team-b/web has no listener on port 8443 for namespace team-x; its listeners for namespace team-x are: open (*.open.test:80), secure (*.open.test:443)"
    - "ResolvedRefs=True ResolvedRefs @1: all references are resolved"
    parent: Gateway team-b/web port 8443
    served: false
