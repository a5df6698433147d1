"""Notices `is None` after a write. No object can intercept `is`, but the caller's next instructions show it."""

import dis
import functools
import inspect
import itertools
from types import CodeType

_FILLERS = ("EXTENDED_ARG", "NOP", "TO_BOOL")


def caller_tests_identity() -> bool:
    """True if the code that has called this package compares the result with a constant by `is` or `is not`."""
    frame, method = inspect.currentframe(), ""
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        method, frame = frame.f_code.co_name, frame.f_back
    # A wrapper that does not name the method may test what any function returns.
    return frame is not None and method in frame.f_code.co_names and _tests_identity(frame.f_code, frame.f_lasti)


@functools.lru_cache(maxsize=4096)
def _tests_identity(code: CodeType, call: int) -> bool:
    # At the target of a jump, the value may have another source.
    following = (one for one in dis.get_instructions(code) if one.offset > call)
    straight = itertools.takewhile(lambda one: not one.is_jump_target, following)
    steps = list(itertools.islice((one for one in straight if one.opname not in _FILLERS), 5))
    names = [one.opname for one in steps]
    match names:
        case ["STORE_FAST_LOAD_FAST", *rest] if len(set(steps[0].argval)) == 1:
            return _branches_on_identity(rest)
        case [store, load, *rest] if _is_variable(store, "STORE") and _is_variable(load, "LOAD"):
            return steps[0].argval == steps[1].argval and _branches_on_identity(rest)
        case ["COPY" | "DUP_TOP", store, *rest] if _is_variable(store, "STORE"):  # The operator :=
            return _branches_on_identity(rest)
    return names[:2] == ["LOAD_CONST", "IS_OP"] or _branches_on_identity(names)


def _is_variable(name: str, action: str) -> bool:
    return name.removesuffix("_BORROW") in (f"{action}_FAST", f"{action}_DEREF")


def _branches_on_identity(names: list[str]) -> bool:
    match names:
        case ["LOAD_CONST", "IS_OP", jump, *_]:
            return jump.startswith("POP_JUMP")
        case [jump, *_]:
            return jump.startswith("POP_JUMP") and jump.endswith("_NONE")
    return False
