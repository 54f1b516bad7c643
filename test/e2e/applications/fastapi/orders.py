"""A service that knows nothing of cairn. It answers with its version and its settings."""

import asyncio
from pathlib import Path

from fastapi import FastAPI
from fastapi.responses import PlainTextResponse
from pydantic import Field, SecretStr
from pydantic_settings import BaseSettings


class Settings(BaseSettings):
    """The variables DB_HOST and DB_PASSWORD."""

    db_host: str = Field(pattern=r"\.internal$")
    db_password: SecretStr


settings = Settings()
version = Path("version").read_text(encoding="utf-8").strip()
app = FastAPI(default_response_class=PlainTextResponse)


@app.get("/")
async def order() -> str:
    await asyncio.sleep(0.1)  # so that calls are under way at each stop
    return f"{version} {settings.db_host} {settings.db_password.get_secret_value()}"


@app.get("/healthz")
async def health() -> str:
    return "ok"
