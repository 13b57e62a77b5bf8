package suggest

// begin shows the next stage. It fails if the run was canceled.
func (r *invocation) begin(stage string) error {
	if r.Progressf != nil {
		r.Progressf("%s", stage)
	}
	return r.ctx.Err()
}

// counter returns a function that shows the progress of a stage.
func (o *Options) counter(stage, unit string) func(done, total int) {
	return func(done, total int) {
		if o.Progressf != nil {
			o.Progressf("%s: %d of %d %s", stage, done, total, unit)
		}
	}
}
