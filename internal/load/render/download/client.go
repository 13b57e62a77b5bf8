// Package download gets Helm charts from HTTP and OCI repositories, and keeps them in a cache on disk.
package download

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"sync"
	"syscall"
	"time"
)

// Limits for downloads.
const (
	MaxParallel     = 8
	maxArchiveBytes = 64 << 20
	maxIndexBytes   = 256 << 20
	defaultTimeout  = 2 * time.Minute // for one chart, including retries
	maxRetries      = 3
)

var errTimeout = errors.New("the download exceeded the time limit of 2 minutes")

// Archive is a verified chart archive in the cache.
type Archive struct {
	File    string
	Version string // from the archive's Chart.yaml
	sha256  string
}

// Client downloads charts. It resolves each reference once, so both sides of a comparison see the same versions.
// It is safe for concurrent use.
type Client struct {
	// CacheDir is the directory for archives.
	CacheDir string
	// Progress, if set, is called when a download starts or ends. Calls do not overlap.
	Progress func(done, started int)

	timeout time.Duration // zero means defaultTimeout
	network network

	config   once[struct{}, *userConfig]
	archives once[Reference, Archive]
	indexes  once[string, *index]

	mu            sync.Mutex
	slots         chan struct{}
	done, started int
}

// once computes one result for each key.
type once[K comparable, V any] struct{ results sync.Map }

func (o *once[K, V]) get(key K, compute func() (V, error)) (V, error) {
	result, _ := o.results.LoadOrStore(key, sync.OnceValues(compute))
	return result.(func() (V, error))()
}

// Get returns the archive for a normalized reference. Only an exact version or a digest is served without asking the repository.
func (c *Client) Get(ctx context.Context, ref Reference) (Archive, error) {
	if archive, ok := c.cached(ref); ok {
		return archive, nil
	}
	return c.Refresh(ctx, ref)
}

// Refresh is like Get, but also detects that an exact version was published again with other content.
func (c *Client) Refresh(ctx context.Context, ref Reference) (Archive, error) {
	return c.archives.get(ref, func() (Archive, error) {
		address, err := ref.URL()
		if err != nil {
			return Archive{}, err
		}
		if c.CacheDir == "" {
			return Archive{}, errors.New("there is no cache directory. Set HOME or MESH_AUDIT_CACHE_DIR")
		}
		defer c.begin()()
		timeout := c.timeout
		if timeout == 0 {
			timeout = defaultTimeout
		}
		ctx, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
		defer cancel()
		fetch := c.fromIndex
		if address.Scheme == "oci" {
			fetch = c.fromRegistry
		} else if ref.File != "" {
			fetch = c.fromURL
		}
		archive, err := fetch(ctx, ref, address)
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if failure, ok := errors.AsType[*url.Error](err); ok {
			err = failure.Err // the URL of a redirect can contain an access token
		}
		return archive, err
	})
}

// begin waits until another download may start, and returns the function that ends it.
func (c *Client) begin() (end func()) {
	count := func(counter *int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.slots == nil {
			c.slots = make(chan struct{}, MaxParallel)
		}
		if *counter++; c.Progress != nil {
			c.Progress(c.done, c.started)
		}
	}
	count(&c.started)
	c.slots <- struct{}{}
	return func() {
		<-c.slots
		count(&c.done)
	}
}

// readBody reads a response, and requests it again if the connection breaks.
func readBody(limit int64, open func() (io.ReadCloser, error)) (data []byte, err error) {
	for range maxRetries + 1 {
		var body io.ReadCloser
		if body, err = open(); err != nil {
			return nil, err
		}
		data, err = io.ReadAll(io.LimitReader(body, limit+1))
		_ = body.Close() // only read
		if int64(len(data)) > limit {
			return nil, tooLarge(limit)
		}
		if !isInterruption(err) {
			return data, err
		}
	}
	return nil, fmt.Errorf("the connection closed before the download was complete: %w", io.ErrUnexpectedEOF)
}

func tooLarge(limit int64) error {
	return fmt.Errorf("the download exceeds the limit of %d MiB", limit>>20)
}

func isInterruption(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}
