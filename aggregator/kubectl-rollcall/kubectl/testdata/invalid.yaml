groups:
- name: cart
  rules:
  - {alert: Large, expr: "sum(", fro: 5m}
