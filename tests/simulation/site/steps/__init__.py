"""Everything that can happen in a history. history.py imports all modules of this folder."""
