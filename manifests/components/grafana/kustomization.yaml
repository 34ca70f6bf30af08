# A data source and dashboards for Grafana: see docs/grafana.md. The sidecars of Grafana's
# chart and of kube-prometheus-stack load them by their labels.
#
# List it before the component scrape. With the Helm value grafana.namespace, all pods of that
# namespace can reach port 8000.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

# The files are in the chart, which cannot read outside its directory. Flux drops symbolic links.
resources:
- ../../chart/files/grafana
