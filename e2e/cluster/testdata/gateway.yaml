# The IngressClass and the Gateway that docs/ingress.md names.
apiVersion: v1
kind: List
items:
- apiVersion: networking.k8s.io/v1
  kind: IngressClass
  metadata: {name: traefik}
  spec: {controller: traefik.io/ingress-controller}
- apiVersion: gateway.networking.k8s.io/v1
  kind: GatewayClass
  metadata: {name: traefik}
  spec: {controllerName: traefik.io/gateway-controller}
- apiVersion: v1
  kind: Namespace
  metadata: {name: gateways}
- apiVersion: gateway.networking.k8s.io/v1
  kind: Gateway
  metadata: {name: public, namespace: gateways}
  spec:
    gatewayClassName: traefik
    listeners:
    - name: https
      protocol: HTTPS
      port: 4443
      tls: {certificateRefs: [{name: rollcall-tls}]}
      allowedRoutes: {namespaces: {from: All}}
