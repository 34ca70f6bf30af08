# The module is not the exporter's default, so a scrape without the parameter fails.
modules:
  page: {prober: http, http: {preferred_ip_protocol: ip4}}
