{{/* The value config, as arguments of the server. */}}
{{- define "redynamo.config" -}}
{{- range $name, $given := .Values.config }}
{{- if and (kindIs "slice" $given) (not (has $name (list "rename-command" "client-output-buffer-limit" "seed" "include"))) }}
{{- fail (printf "config.%s cannot be repeated: give it one text, with spaces between its arguments" $name) }}
{{- end }}
{{- range $value := kindIs "slice" $given | ternary $given (list $given) }}
{{- if not (kindIs "invalid" $value) }}
{{- with include "redynamo.configMistake" (list $ $name $value) | trim }}
{{- fail (printf "config.%s %s" $name .) }}
{{- end }}
- --{{ $name }}
{{- /* The server splits the arguments of other directives itself. Kubernetes takes $$ for $. */}}
{{- range eq $name "rename-command" | ternary (regexSplit `\s+` (trim $value) -1) (list $value) }}
- {{ eq $name "rename-command" | ternary (trimAll `"'` .) . | replace "$" "$$" | toJson }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Why a directive would not work, or nothing; takes the root, its name and one value. */}}
{{- define "redynamo.configMistake" -}}
{{- $root := first . }}
{{- $name := index . 1 }}
{{- $value := last . }}
{{- $form := "" }}
{{- range $root.Files.Lines "directives.txt" }}
{{- if and (not $form) (regexMatch (printf "^%s$" (splitList " " . | first)) $name) }}
{{- $form = splitList " " . | last }}
{{- end }}
{{- end }}
{{- $forms := dict
  "BOOL" (list `^(?i)(yes|no)$` "yes or no")
  "INT" (list `^-?\d+$` "a whole number")
  "BYTES" (list `^(?i)\d+([kmg]?b?|%)$` "a size such as 512mb or 2gb") }}
{{- if not (kindIs "string" $value) }}
must be in quotes, or be given with --set-string: YAML turns no into false, and rounds large numbers
{{- else if has $name (list "requirepass" "cluster-secret" "cluster-secret-previous" "user") }}
would be visible in the pods' arguments: put it into secrets.conf of an existingSecret
{{- else if has $name (list "port" "tls-port" "standalone-port" "standalone-tls-port" "cluster-port" "metrics-port" "metrics-tls") }}
is set by the chart. For TLS, use tls.existingSecret
{{- else if has $name (list "dir" "daemonize" "cluster-announce-hostname" "cluster-announce-ip" "cluster-announce-bus-port") }}
must stay as the chart has it, or the pods would not start, or not find each other
{{- else if eq $name "rename-command" }}
{{- if not (regexMatch `^\s*["']?\w[^\s]*\s+(""|''|["']?[^\s"'-][^\s]*)\s*$` $value) }}
needs a command and its new name, such as FLUSHALL "". Give several as a list
{{- end }}
{{- else if and (not $form) (ne $name "include") }}
is no directive that Redynamo takes: see redynamo.conf(5), and write it in lower case
{{- else if and (hasKey $forms $form) (not (regexMatch (get $forms $form | first) $value)) }}
must be {{ get $forms $form | last }}
{{- else if regexMatch `^(--|".*"$)|\n` $value }}
must be one line, without the quotes of redynamo.conf, and not begin with --
{{- else if and (eq $name "bind") (not (regexMatch `(^|[ ,])-?(\*|0\.0\.0\.0|::\*?)([ ,]|$)` $value)) }}
must include *, or the probes and the other pods would not reach the node
{{- else if and (eq $name "tls-auth-clients") $root.Values.tls.existingSecret (eq (lower $value) "yes") }}
cannot be yes, since the probes of Kubernetes have no certificate
{{- else if and (eq $name "aclfile") $value (not $root.Values.existingSecret) }}
cannot be used with the users that the chart makes: use existingSecret
{{- else if and (regexMatch `^(logfile|pidfile|.*unixsocket)$` $name) (hasPrefix "/" $value) (not (regexMatch `^/(var/lib/redynamo|dev)/` $value)) }}
must be in /var/lib/redynamo, since the rest of the container is read-only
{{- end }}
{{- end -}}
