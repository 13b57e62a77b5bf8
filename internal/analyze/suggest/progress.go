package suggest

// begin shows the next stage. It fails if the run was canceled.
func (p *planner) begin(stage string) error {
	if p.Progressf != nil {
		p.Progressf("%s", stage)
	}
	return p.ctx.Err()
}

// counter returns a function that shows the progress of a stage.
func (o *Options) counter(stage, unit string) func(done, total int) {
	return func(done, total int) {
		if o.Progressf != nil {
			o.Progressf("%s: %d of %d %s", stage, done, total, unit)
		}
	}
}
