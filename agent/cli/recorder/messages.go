package recorder

import "encoding/binary"

const (
	bufferBytes = 32 << 10
	headerBytes = 5 // a message's type and length

	// maxStatementBytes limits the messages whose statements are recorded. Longer ones are only forwarded.
	maxStatementBytes = 1 << 20
	// maxNameBytes is the part of a message that is searched for the names of a portal and a statement.
	maxNameBytes = 1024
)

// A messageScanner finds the messages in one direction of a connection, and keeps only the beginning of each.
type messageScanner struct {
	keep   func(kind byte) int          // returns how many bytes of a body are needed
	handle func(kind byte, body []byte) // must not retain the body

	message   []byte // the header and the kept part of the body
	remaining int    // bytes of the body that have not arrived yet
}

// scan takes the next part of the stream, and handles each message that ends in it.
func (s *messageScanner) scan(data []byte) {
	for len(data) > 0 {
		if missing := headerBytes - len(s.message); missing > 0 {
			n := min(missing, len(data))
			s.message = append(s.message, data[:n]...)
			data = data[n:]
			if n < missing {
				return
			}
			s.remaining = max(0, int(int32(binary.BigEndian.Uint32(s.message[1:])))-4)
		}

		n := min(s.remaining, len(data))
		room := headerBytes + s.keep(s.message[0]) - len(s.message)
		s.message = append(s.message, data[:min(n, room)]...)
		s.remaining -= n
		data = data[n:]

		if s.remaining == 0 {
			s.handle(s.message[0], s.message[headerBytes:])
			s.message = s.message[:0]
		}
	}
}

func keptRequestBytes(kind byte) int {
	switch kind {
	case queryMessage, parseMessage:
		return maxStatementBytes
	case bindMessage, executeMessage, closeMessage:
		return maxNameBytes
	}
	return 0
}

func keptResponseBytes(kind byte) int {
	if kind == parameterStatus || kind == readyForQuery {
		return maxNameBytes
	}
	return 0
}

// The types of the messages that a client sends.
const (
	queryMessage   = 'Q'
	parseMessage   = 'P'
	bindMessage    = 'B'
	executeMessage = 'E'
	closeMessage   = 'C'
	syncMessage    = 'S'
	functionCall   = 'F'
	copyDone       = 'c'
	copyFail       = 'f'
)

// The types of the messages that a server sends.
const (
	parseComplete      = '1'
	bindComplete       = '2'
	closeComplete      = '3'
	dataRow            = 'D'
	commandComplete    = 'C'
	portalSuspended    = 's'
	emptyQueryResponse = 'I'
	parameterStatus    = 'S'
	readyForQuery      = 'Z'
)

// parameterOIDs decodes the end of a Parse message.
func parameterOIDs(encoded string) (oids []uint32) {
	for at := 2; at+4 <= len(encoded); at += 4 { // after the count
		oids = append(oids, binary.BigEndian.Uint32([]byte(encoded[at:at+4])))
	}
	return oids
}
