{{/*
A kubelet forgets a Secret or a ConfigMap that only variables use, and then cannot restart a container
while the API server is down. It keeps those that are mounted.

These templates take a dict with the names of the Secrets "database" and "remoteWrite", and the list
"extraEnv". Each may be missing. Both return nothing if the environment needs no volume. The names have a prefix,
so that they differ from those in extraVolumes.
*/}}
{{- define "rollcall.environmentMounts" -}}
{{- range include "rollcall.environmentVolumes" . | fromYamlArray }}
- name: {{ .name }}
  mountPath: /var/run/{{ .name }}
  readOnly: true
{{- end }}
{{- end }}

{{- define "rollcall.environmentVolumes" -}}
{{- range $name, $secret := dict "database" .database "remote-write" .remoteWrite }}
{{- if $secret }}
- name: rollcall-{{ $name }}
  secret:
    secretName: {{ quote $secret }}
    optional: true
{{- end }}
{{- end }}
{{- $sources := list }}
{{- range $i, $variable := .extraEnv }}
  {{- range $kind := list "secret" "configMap" }}
    {{- with get ($variable.valueFrom | default dict) (print $kind "KeyRef") }}
      {{- $items := list (dict "key" .key "path" (toString $i)) }}
      {{- $sources = append $sources (dict $kind (dict "name" .name "optional" true "items" $items)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $sources }}
- name: rollcall-extra-env
  projected:
    sources:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}
