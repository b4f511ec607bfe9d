package client

import (
	"reflect"
	"testing"

	"foreshadow/agent/database/group"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/ingest"
)

func TestValuesEqualThoseOfTheAgent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want any }{
		{captureStreaming, ingest.Streaming},
		{captureCopying, ingest.Copying},
		{roleUnreachable, group.Unreachable},
		{serverRoles, group.Roles},
		{severityCritical, findings.Critical},
		{minUsableSpace, shadow.MinUsableSpace},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("value = %v, want %v", c.got, c.want)
		}
	}
}
