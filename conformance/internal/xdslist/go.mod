// This module supplies the part of package xdslist that the linked package calls needs, without the plugin's dependencies.
module github.com/mesh-audit/mesh-audit/internal/results/xdslist

go 1.27.0
