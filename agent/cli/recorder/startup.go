package recorder

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"foreshadow/sql/sqlerr"
)

const (
	sslRequest    = "\x00\x00\x00\x08\x04\xd2\x16\x2f"
	gssEncRequest = "\x00\x00\x00\x08\x04\xd2\x16\x30"

	// maxStartupBytes is the server's limit for a startup message. Its first response is also shorter.
	maxStartupBytes = 10000

	saslRequest = "\x00\x00\x00\x0a" // begins the body of AuthenticationSASL
)

// readStartup declines encryption, and returns the client's startup message or cancel request.
func readStartup(client io.ReadWriter) ([]byte, error) {
	for {
		message, err := readWithLength(client)
		if err != nil || string(message) != sslRequest && string(message) != gssEncRequest {
			return message, err
		}
		if _, err := io.WriteString(client, "N"); err != nil {
			return nil, err
		}
	}
}

// forwardAuthenticationRequest forwards the server's first response without the offer of channel binding, which libpq
// rejects on a connection without TLS.
func forwardAuthenticationRequest(client io.Writer, server io.Reader) error {
	for {
		var kind [1]byte
		if _, err := io.ReadFull(server, kind[:]); err != nil {
			return err
		}
		message, err := readWithLength(server)
		if err != nil {
			return err
		}

		body := message[4:]
		if kind[0] == 'R' && bytes.HasPrefix(body, []byte(saslRequest)) {
			body = bytes.Replace(body, []byte("SCRAM-SHA-256-PLUS\x00"), nil, 1)
		}
		if _, err := client.Write(encodeMessage(kind[0], body)); err != nil {
			return err
		}
		if kind[0] != 'v' { // NegotiateProtocolVersion precedes the request
			return nil
		}
	}
}

// readWithLength returns a length word and the bytes that it counts.
func readWithLength(from io.Reader) ([]byte, error) {
	message := make([]byte, 4)
	if _, err := io.ReadFull(from, message); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(message)
	if length < 4 || length > maxStartupBytes {
		return nil, errors.New("invalid message length")
	}

	message = append(message, make([]byte, length-4)...)
	_, err := io.ReadFull(from, message[4:])
	return message, err
}

func encodeMessage(kind byte, body []byte) []byte {
	return slices.Concat([]byte{kind}, binary.BigEndian.AppendUint32(nil, uint32(4+len(body))), body)
}

func fatalResponse(text string) []byte {
	return encodeMessage('E', []byte("SFATAL\x00VFATAL\x00C"+sqlerr.ConnectionFailure+"\x00M"+text+"\x00\x00"))
}
