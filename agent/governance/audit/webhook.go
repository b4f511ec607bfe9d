package audit

import (
	"context"

	"foreshadow/agent/governance/notice/post"
)

// webhook posts one entry per request.
type webhook string

func newWebhook(to string) (receiver, error) { return webhook(to), post.Check(to) }

func (w webhook) take(ctx context.Context, records []record) (int, error) {
	for i, r := range records {
		if err := post.JSON(ctx, string(w), r.text, nil); err != nil {
			return i, err
		}
	}
	return len(records), nil
}
