"""The real programs and machines that a history runs on."""
