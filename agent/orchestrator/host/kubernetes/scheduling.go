package kubernetes

import (
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
)

// Scheduling restricts the nodes on which an instance runs.
type Scheduling struct {
	NodeSelector map[string]string `json:"node_selector,omitempty"`
	Tolerations  []Toleration      `json:"tolerations,omitempty"`
	AntiAffinity map[string]string `json:"anti_affinity,omitempty"` // labels of pods whose nodes are avoided
}

// Toleration is a toleration in the form of the Kubernetes API.
type Toleration struct {
	Key      string `json:"key,omitempty"`
	Operator string `json:"operator"`
	Value    string `json:"value,omitempty"`
	Effect   string `json:"effect,omitempty"`
}

var taintSyntax = regexp.MustCompile(`^(?:\*|([\w./-]+)(=[\w.-]*)?)(?::(NoSchedule|PreferNoSchedule|NoExecute))?$`)

// ParseScheduling parses labels of the form KEY=VALUE, and taints of the form KEY[=VALUE][:EFFECT]. The key * matches
// every taint.
func ParseScheduling(nodeLabels, taints, podLabels []string) (s Scheduling, err error) {
	if s.NodeSelector, err = parseLabels(nodeLabels); err != nil {
		return s, fmt.Errorf("instances.node-selector needs labels of the form KEY=VALUE: %w", err)
	}
	if s.AntiAffinity, err = parseLabels(podLabels); err != nil {
		return s, fmt.Errorf("instances.anti-affinity needs labels of the form KEY=VALUE: %w", err)
	}

	for _, taint := range taints {
		parts := taintSyntax.FindStringSubmatch(taint)
		if parts == nil {
			return s, fmt.Errorf("instances.tolerations: %q is not a taint such as dedicated=tests:NoSchedule", taint)
		}
		t := Toleration{Key: parts[1], Operator: "Exists", Effect: parts[3]}
		if value, ok := strings.CutPrefix(parts[2], "="); ok {
			t.Operator, t.Value = "Equal", value
		}
		s.Tolerations = append(s.Tolerations, t)
	}
	return s, nil
}

func parseLabels(pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	return labels.ConvertSelectorToLabelsMap(strings.Join(pairs, ","))
}
