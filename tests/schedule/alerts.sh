#!/bin/sh
# Checks the alerting rules and the dashboard's queries with promtool, and that the PrometheusRule has the same rules.
set -eu
cd "$(dirname "$0")"
docs=../../docs
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

promtool check rules "$docs/prometheus-alerts.yml"
promtool test rules alerts_test.yml

yq -r '.groups[].rules[].alert // empty' "$docs/prometheus-alerts.yml" > "$work/alerts"
while read -r alert; do
    grep -qF "alertname=\"$alert\"" alerts_test.yml || { echo "alerts_test.yml does not test $alert"; exit 1; }
    grep -qF "\`$alert\`" "$docs/reference/status.md" ||
        { echo "status.md does not list $alert"; exit 1; }
done < "$work/alerts"

yq . "$docs/prometheus-alerts.yml" > "$work/rules.json"
yq .spec "$docs/examples/kubernetes/prometheus-rule.yaml" | diff -u "$work/rules.json" -

# As recording rules. JSON is valid YAML.
jq '[.panels[].targets[].expr | gsub("[$]__rate_interval"; "5m")]
    | {groups: [{name: "dashboard", rules: [to_entries[] | {record: "query\(.key)", expr: .value}]}]}' \
    "$docs/grafana/rabbitmq-hot-backup.json" > "$work/dashboard.yml"
promtool check rules "$work/dashboard.yml"
