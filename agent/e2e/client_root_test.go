//go:build clientbuilds

package e2e

import (
	"os/exec"
	"runtime"
	"testing"
)

func TestLinuxClientsRunInEmptyRoot(t *testing.T) {
	t.Parallel()
	for arch, emulator := range map[string]string{"amd64": "qemu-x86_64-static", "arm64": "qemu-aarch64-static"} {
		t.Run(arch, func(t *testing.T) {
			t.Parallel()
			root := unpackClient(t, arch)
			c := clientBuild{command: []string{"chroot", root, "/foreshadow"}, dir: root}
			if arch != runtime.GOARCH {
				runShell(t, `cp "$(command -v "$1")" "$2"`, emulator, root)
				c.command = []string{"chroot", root, "/" + emulator, "/foreshadow"}
			}

			c.expect(t, 0, "linux/"+arch, "version")
			checkClientRefusals(t, c)
			checkClientCommands(t, c, startDev(t, "", "--init", "testdata/ci.setup.sql"))
		})
	}
}

// BusyBox provides the shell and the utilities of Alpine.
func TestCIScriptsNeedOnlyBusyBox(t *testing.T) {
	t.Parallel()
	bin := unpackClient(t, runtime.GOARCH)
	runShell(t, `"$(command -v busybox)" --install -s "$1"`, bin)
	d := startDev(t, "", "--init", "testdata/ci.setup.sql")
	d.decide(t, ciInstance)
	d.decide(t, ciGrant)

	checkGitHubAction(t, newCIRunner(t, d, bin))
	checkGitLabTemplate(t, newCIRunner(t, d, bin))
}

// unpackClient returns a directory that holds only the program of an archive in dist.
func unpackClient(t *testing.T, arch string) string {
	t.Helper()
	dir := t.TempDir()
	runShell(t, `tar -xf ../../dist/foreshadow-client_*_linux_"$1".tar.gz -C "$2" --strip-components=1 \
		--wildcards '*/foreshadow'`, arch, dir)
	return dir
}

func runShell(t *testing.T, script string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}
