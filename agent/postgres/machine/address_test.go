package machine_test

import (
	"os/exec"
	"testing"

	"foreshadow/agent/postgres/machine"
	"foreshadow/agent/postgres/pgtest"
)

func TestCheckedAddressStaysFreeWhileProgramsStart(t *testing.T) {
	t.Parallel()
	address := pgtest.FreeAddress(t)

	finished := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 100 && err == nil; i++ {
			err = exec.Command("true").Run()
		}
		finished <- err
	}()

	for len(finished) == 0 {
		if err := machine.CheckAddress(address); err != nil {
			t.Errorf("CheckAddress(%s) = %v, want nil", address, err)
			break
		}
	}
	if err := <-finished; err != nil {
		t.Fatal(err)
	}
}
