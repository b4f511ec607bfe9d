package migrator

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"

	"foreshadow/cluster/kernel"
	"foreshadow/sql/sqlerr"
)

// A socket stays in the network namespace in which it was created. So this program starts itself in a new namespace,
// where it opens the proxy's port, passes the socket to its parent, and then becomes the command.

const (
	isolatedPort = "6544" // every port is free in a new namespace
	parentFD     = 3      // the first of exec.Cmd.ExtraFiles
)

// checkIsolation creates a namespace without a command.
func checkIsolation(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = nil
	cmd.SysProcAttr = &syscall.SysProcAttr{}

	listener, err := startIsolated(cmd)
	if err != nil {
		return sqlerr.New(sqlerr.FeatureNotSupported, "--isolate could not create a network namespace: %v", err).
			WithHint("It needs Linux, and root privileges or unprivileged user namespaces. On Ubuntu, set " +
				"kernel.apparmor_restrict_unprivileged_userns=0 with sysctl. In a container, the seccomp profile must allow them.")
	}
	_ = listener.Close()
	return cmd.Wait()
}

func (c Command) runIsolated(ctx context.Context, p *proxy) (int, error) {
	cmd, err := c.process(ctx, p.address(isolatedPort), p.variables)
	if err != nil {
		return 0, err
	}
	listener, err := startIsolated(cmd)
	if err != nil {
		return 0, fmt.Errorf("isolate the command: %w", err)
	}

	stop, err := p.serve(listener)
	if err != nil {
		return 0, err
	}
	defer stop()
	return c.waitForExit(cmd)
}

// startIsolated starts a command in a new network namespace, and returns a listener on its loopback interface.
func startIsolated(cmd *exec.Cmd) (net.Listener, error) {
	parent, child, err := kernel.SocketPair()
	if err != nil {
		return nil, err
	}
	defer parent.Close()

	cmd.Path = "/proc/self/exe"
	cmd.Args = append([]string{os.Args[0], IsolatedArgument}, cmd.Args...)
	cmd.ExtraFiles = []*os.File{child}
	kernel.WithNetworkNamespace(cmd.SysProcAttr)
	err = cmd.Start()
	child.Close()
	if err != nil {
		return nil, err
	}

	listener, err := receiveListener(parent)
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	return listener, err
}

// receiveListener reads one message from the child: a socket, or the text of an error.
func receiveListener(child *os.File) (net.Listener, error) {
	text := make([]byte, 512)
	control := make([]byte, syscall.CmsgSpace(4))
	textSize, controlSize, _, _, err := syscall.Recvmsg(int(child.Fd()), text, control, 0)
	if err != nil {
		return nil, err
	}

	messages, err := syscall.ParseSocketControlMessage(control[:controlSize])
	if err != nil || len(messages) == 0 {
		return nil, fmt.Errorf("open a port in the namespace: %s", text[:textSize])
	}
	descriptors, err := syscall.ParseUnixRights(&messages[0])
	if err != nil {
		return nil, err
	}

	file := os.NewFile(uintptr(descriptors[0]), "listener")
	defer file.Close()
	return net.FileListener(file)
}

// ExecIsolated runs in the new namespace, and replaces this process with the command, if there is one.
func ExecIsolated(args []string) error {
	syscall.CloseOnExec(parentFD)
	if err := sendListener(); err != nil {
		_ = syscall.Sendmsg(parentFD, []byte(err.Error()), nil, nil, 0) // the parent also notices the exit
		return err
	}
	if len(args) == 0 {
		return nil
	}

	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	return fmt.Errorf("run the command: %w", kernel.ExecInNamespace(path, args))
}

func sendListener() error {
	if err := kernel.EnableLoopback(); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(proxyHost, isolatedPort))
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()

	file, err := listener.(*net.TCPListener).File()
	if err != nil {
		return err
	}
	defer file.Close()
	return syscall.Sendmsg(parentFD, []byte{0}, syscall.UnixRights(int(file.Fd())), nil, 0)
}
