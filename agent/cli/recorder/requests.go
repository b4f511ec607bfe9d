package recorder

// A request is a client's message that the server has not answered yet.
type request struct {
	kind byte
	body string // possibly truncated
}

// A requestQueue matches responses to requests. The server answers in order, also in a pipeline.
type requestQueue struct {
	pending []request
}

func (q *requestQueue) add(kind byte, body []byte) {
	switch kind {
	case queryMessage, parseMessage, bindMessage, executeMessage, closeMessage, syncMessage, functionCall:
		q.pending = append(q.pending, request{kind, string(body)})
	case copyDone, copyFail: // the server ignores Sync during COPY
		for len(q.pending) > 0 && q.pending[len(q.pending)-1].kind == syncMessage {
			q.pending = q.pending[:len(q.pending)-1]
		}
	}
}

// take removes the oldest request if it is of the given kind, and returns its body.
func (q *requestQueue) take(kind byte) (body string, ok bool) {
	if len(q.pending) == 0 || q.pending[0].kind != kind {
		return "", false
	}
	return q.removeOldest().body, true
}

// skipToSync removes the requests that ReadyForQuery ends. After an error, these include the ones that were skipped.
func (q *requestQueue) skipToSync() {
	for len(q.pending) > 0 {
		if kind := q.removeOldest().kind; kind == syncMessage || kind == queryMessage || kind == functionCall {
			return
		}
	}
}

func (q *requestQueue) removeOldest() request {
	oldest := q.pending[0]
	q.pending[0] = request{} // frees the body
	q.pending = q.pending[1:]
	return oldest
}
