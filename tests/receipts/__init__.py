"""Has tools of others check receipts and tokens: make receipts"""
