"""Checks the shipped alert rules and routes with a real server, Prometheus and Alertmanager: make alerts"""
