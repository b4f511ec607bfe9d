package state

import (
	"encoding/json"
	"strings"
)

// DecodePlan reads a request's plan into its struct. An unknown key is an error, because the agent could neither describe
// nor enforce it.
func DecodePlan(text string, plan any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(plan)
}
