# A Grafana data source and dashboard for the SQL sink: see docs/sql.md. The sidecars of
# Grafana's chart and of kube-prometheus-stack load them by their labels.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

# The files are in the chart, which cannot read outside its directory. Flux drops symbolic links.
resources:
- ../../chart/files/sql-dashboard
