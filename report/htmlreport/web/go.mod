// This file keeps node_modules out of the main module and its "./..." patterns.
module github.com/mesh-audit/mesh-audit/report/htmlreport/web

go 1.27.0
