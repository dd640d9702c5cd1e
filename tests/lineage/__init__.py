"""Has tools of others read the manifests of jobs: make manifests"""
