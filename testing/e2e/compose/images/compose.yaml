services:
  python: {image: "python:3", build: {target: python}}
  redis: {image: "redis:7", build: {target: redis}}
  nginx: {image: "nginx:1", build: {target: nginx}}
  postgres:
    image: postgres:15
    build: {target: postgres, additional_contexts: {scripts: ../../containers}}
