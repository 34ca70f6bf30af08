# The objects from which record.sh has recorded traefik.txt. The pods of a Service respond with the status
# targetPort - 8000, so each series shows which workload has served it. Port 8503 has no endpoint.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
- {apiVersion: v1, kind: Namespace, metadata: {name: shop-admin}}
- {apiVersion: v1, kind: Namespace, metadata: {name: edge}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop, name: web-service}, spec: {selector: {app: web}, ports: [{name: http-web, port: 80, targetPort: 8211}]}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop, name: api}, spec: {selector: {app: api}, ports: [{name: http, port: 8080, targetPort: 8212}]}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop, name: cart}, spec: {selector: {app: cart}, ports: [{port: 80, targetPort: 8213}]}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop, name: admin-api}, spec: {selector: {app: admin-api}, ports: [{port: 80, targetPort: 8214}]}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop-admin, name: api}, spec: {selector: {app: api}, ports: [{port: 80, targetPort: 8215}]}}
- {apiVersion: v1, kind: Service, metadata: {namespace: shop, name: down}, spec: {selector: {app: down}, ports: [{port: 80, targetPort: 8503}]}}

- {apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: traefik}, spec: {controller: traefik.io/ingress-controller}}
- {apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: nginx}, spec: {controller: k8s.io/ingress-nginx}}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {namespace: shop, name: front}
  spec:
    ingressClassName: traefik
    rules:
    - host: ingress.test
      http:
        paths:
        - {path: /, pathType: Prefix, backend: {service: {name: web-service, port: {name: http-web}}}}
        - {path: /api, pathType: Prefix, backend: {service: {name: api, port: {number: 8080}}}}
    - host: admin.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: admin-api, port: {number: 80}}}}]}
    - host: down.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: down, port: {number: 80}}}}]}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {namespace: shop-admin, name: front}
  spec:
    ingressClassName: traefik
    rules:
    - host: namesake.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: api, port: {number: 80}}}}]}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {namespace: shop, name: fallback}
  spec:
    ingressClassName: traefik
    defaultBackend: {service: {name: cart, port: {number: 80}}} # gets unknown.test
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {namespace: shop, name: migrated}
  spec:
    ingressClassName: nginx
    rules:
    - host: nginx.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}

- apiVersion: traefik.io/v1alpha1
  kind: IngressRoute
  metadata: {namespace: shop, name: web.v2}
  spec:
    routes:
    - {match: "Host(`route.test`)", services: [{name: web-service, port: 80}]}
    - {match: "Host(`route.test`) && PathPrefix(`/api`)", services: [{name: api, port: http}]}
    - {match: "Host(`split.test`)", services: [{name: web-service, port: http-web}, {name: api, port: 8080}]}
    - {match: "Host(`weighted.test`)", services: [{name: weighted, kind: TraefikService}]}
- apiVersion: traefik.io/v1alpha1
  kind: TraefikService
  metadata: {namespace: shop, name: weighted}
  spec:
    weighted: {services: [{name: cart, port: 80}, {name: admin-api, port: 80}]}
- apiVersion: traefik.io/v1alpha1
  kind: IngressRoute
  metadata: {namespace: edge, name: central}
  spec:
    routes:
    - {match: "Host(`foreign.test`)", services: [{namespace: shop, name: cart, port: 80}]}
    - {match: "Host(`foreign-split.test`)", services: [{namespace: shop, name: web-service, port: 80}, {namespace: shop, name: api, port: http}]}

- {apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: traefik}, spec: {controllerName: traefik.io/gateway-controller}}
- apiVersion: gateway.networking.k8s.io/v1
  kind: Gateway
  metadata: {namespace: edge, name: public}
  spec:
    gatewayClassName: traefik
    listeners: [{name: web, protocol: HTTP, port: 8000, allowedRoutes: {namespaces: {from: All}}}]
- apiVersion: gateway.networking.k8s.io/v1
  kind: HTTPRoute
  metadata: {namespace: shop, name: web}
  spec:
    parentRefs: [{namespace: edge, name: public}]
    hostnames: [gateway.test]
    rules:
    - backendRefs: [{name: web-service, port: 80}]
    - matches: [{path: {value: /api}}]
      backendRefs: [{name: api, port: 8080}, {name: cart, port: 80}]
