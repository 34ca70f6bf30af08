package agents

import (
	"context"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// ReadClusterLog returns a file of the cluster log from an agent. Errors are of type [*Error], as for the
// following methods.
// The error wraps [fs.ErrNotExist] if the agent does not have the file.
func (c *Client) ReadClusterLog(ctx context.Context, agent, file string) (content []byte, err error) {
	err = c.sendCluster(ctx, agent, copies.ClusterPath, url.Values{copies.FileParam: {file}}, nil, func(r io.Reader) error {
		content, err = io.ReadAll(io.LimitReader(r, copies.MaxClusterFileBytes))
		return err
	})
	return content, err
}

// WriteClusterLog writes to a file of the cluster log, and returns once the agent has stored that. The error
// may wrap [copies.ErrOffset].
func (c *Client) WriteClusterLog(ctx context.Context, agent, file string, offset int64, content []byte) error {
	params := url.Values{copies.FileParam: {file}, copies.OffsetParam: {strconv.FormatInt(offset, 10)}}
	return c.sendCluster(ctx, agent, copies.ClusterPath, params, content, nil)
}

// DeleteClusterLog deletes a file of the cluster log.
func (c *Client) DeleteClusterLog(ctx context.Context, agent, file string) error {
	return c.sendCluster(ctx, agent, copies.ClusterDeletePath, url.Values{copies.FileParam: {file}}, []byte{}, nil)
}

// sendCluster sends a GET and calls read if body is nil, and otherwise sends a POST.
func (c *Client) sendCluster(ctx context.Context, agent, path string, params url.Values, body []byte, read func(io.Reader) error) error {
	to, err := c.locate(agent)
	if err != nil {
		return err
	}
	resp, err := c.transport.send(ctx, to.Endpoint, shortLane, path, params.Encode(), body)
	if err != nil {
		return nodeError(ctx, to, err)
	}
	defer func() { _ = resp.Body.Close() }()
	switch {
	case body == nil && resp.Status == http.StatusOK:
		err = read(resp.Body)
	case body == nil && resp.Status == http.StatusNotFound:
		err = fs.ErrNotExist
	case resp.Status == http.StatusConflict:
		err = copies.ErrOffset
	case body == nil || resp.Status != http.StatusNoContent:
		err = statusError(agent, resp)
	}
	if err != nil {
		return nodeError(ctx, to, err)
	}
	return nil
}
