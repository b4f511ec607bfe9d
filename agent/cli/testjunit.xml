{{- /* The first test case is the verdict. The others are the steps of the change. */ -}}
<?xml version="1.0" encoding="UTF-8"?>
{{- $failures := "" }}{{ $tests := "." }}
{{- if eq .Verdict "fail" }}{{ $failures = "." }}{{ end }}
{{- range .Steps }}
  {{- $tests = print $tests "." }}{{ if eq (text .Verdict) "fail" }}{{ $failures = print $failures "." }}{{ end }}
{{- end }}
<testsuites>
  <testsuite name="foreshadow {{ xml .Instance }}" tests="{{ len $tests }}" failures="{{ len $failures }}" errors="
    {{- if eq .Verdict "pass" "fail" }}0{{ else }}1{{ end }}">
    <testcase classname="foreshadow.{{ xml .Instance }}" name="verdict">
      {{- if eq .Verdict "fail" }}
      <failure message="{{ xml .Reason }}">{{ xml .Reason }}</failure>
      {{- else if ne .Verdict "pass" }}
      <error message="{{ xml .Reason }}">{{ xml .Reason }}</error>
      {{- end }}
      <system-out>rehearsal {{ .Rehearsal }}: {{ .Verdict }}: {{ xml .Reason }}
{{ range .Statements }}
  {{- xml .Phase }}: {{ xml (text .Statement) }}: {{ .Calls }} calls, {{ .Errors }} errors, median {{ ms .P50 }}
  {{- with text .Note }}; {{ xml . }}{{ end }}
{{ end }}</system-out>
    </testcase>
    {{- range .Steps }}
    <testcase classname="foreshadow.{{ xml $.Instance }}.{{ xml .Phase }}" name="{{ xml .Name }}" time="{{ printf "%.3f" (seconds .Duration) }}">
      {{- if eq (text .Verdict) "fail" }}<failure message="{{ xml (text .Detail) }}">{{ xml (text .Detail) }}</failure>
      {{- else if text .Detail }}<system-out>{{ xml (text .Detail) }}</system-out>{{ end -}}
    </testcase>
    {{- end }}
  </testsuite>
</testsuites>
