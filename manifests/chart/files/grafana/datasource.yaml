apiVersion: 1
datasources:
- name: Rollcall
  uid: rollcall
  type: prometheus
  access: proxy
  url: http://rollcall-aggregator.rollcall:8000
  jsonData:
    httpMethod: POST
    timeInterval: 15s # the sampling interval
