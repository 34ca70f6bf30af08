# The rules that the tutorial replays over the demo's history.
groups:
- name: shop
  rules:
  - alert: CartMemoryHigh
    expr: container_memory_working_set_bytes{namespace="shop", container="cart"} > 400 * 2^20
    for: 5m
  - alert: NodeLost
    expr: kube_node_status_condition{condition="Ready", status="true"} == 0
  - alert: CartErrors
    expr: rate(http_errors_total[5m]) > 1
