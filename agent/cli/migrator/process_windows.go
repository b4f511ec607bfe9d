package migrator

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"

	"foreshadow/sql/sqlerr"
)

// prepareProcess refuses arguments that would not arrive intact. Windows runs a batch file with cmd.exe, which takes the
// & in a URL as the start of another command. The process shares the console, so it receives Ctrl-C itself.
func prepareProcess(cmd *exec.Cmd) error {
	extension := strings.ToLower(filepath.Ext(cmd.Path))
	isBatchFile := extension == ".bat" || extension == ".cmd"
	if isBatchFile && strings.ContainsAny(strings.Join(cmd.Args[1:], " "), "&|<>^%") {
		return sqlerr.New(sqlerr.InvalidParameterValue, "an argument of the batch file has a character that cmd.exe interprets").
			WithHint("Pass the address in a variable, such as FLYWAY_URL={copy-jdbc-url}.")
	}
	return nil
}

// trackDescendants puts a process into a job object, and returns a function that kills the processes of that job.
// Errors are ignored, because the process may have exited, and a descendant loses its login when the test ends.
func trackDescendants(process *os.Process) (kill func()) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return func() {}
	}

	_ = process.WithHandle(func(handle uintptr) { _ = windows.AssignProcessToJobObject(job, windows.Handle(handle)) })
	return func() {
		_ = windows.TerminateJobObject(job, 1)
		_ = windows.CloseHandle(job)
	}
}

// exitStatus replaces the exit codes that the agent would take for a signal, which Windows does not have.
func exitStatus(state *os.ProcessState) int {
	if state.ExitCode() > signalStatus {
		return 1
	}
	return state.ExitCode()
}
