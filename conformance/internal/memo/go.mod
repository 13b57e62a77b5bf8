// This module supplies package memo to the linked package credential, without the plugin's dependencies.
module github.com/mesh-audit/mesh-audit/internal/lib/memo

go 1.27.0
