//go:build unix

package machine

import (
	"net"
	"syscall"
)

// CheckAddress returns an error unless a server can listen on the TCP address. The address is free when it returns.
func CheckAddress(address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()

	// Close is not enough: a child that was forked meanwhile holds the socket until it executes its program.
	socket, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	return socket.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
}
