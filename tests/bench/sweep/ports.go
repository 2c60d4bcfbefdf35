// Free ports on the loopback address.

package main

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// ports holds a socket on each port, so the kernel gives the port to no other program, even while a member restarts.
// A member can still listen there, because both sockets have SO_REUSEADDR and this one does not listen.
type ports struct{ sockets []int }

// reserve returns HOST:PORT.
func (p *ports) reserve() string {
	socket := must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	p.sockets = append(p.sockets, socket)
	check(unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	check(unix.Bind(socket, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	return fmt.Sprint("127.0.0.1:", must(unix.Getsockname(socket)).(*unix.SockaddrInet4).Port)
}

func (p *ports) release() {
	for _, socket := range p.sockets {
		check(unix.Close(socket))
	}
	p.sockets = nil
}
