using System.Runtime.CompilerServices;
using Quorate.Core;

namespace Quorate.Redis.Machine.Lua;

/// <content>The loop over instructions.</content>
internal sealed partial class LuaThread
{
    private const int ValuesPerStep = 8; // Where many are copied.

    /// <summary>Executes functions of Lua until fewer than <paramref name="floor"/> are being called, or until the coroutine yields.</summary>
    /// <remarks>
    /// The fast way of each instruction stands here. All else first notes where to go on, for errors and for functions that it calls, and then begins anew at
    /// <c>enter</c>: the stack may be another one by then. Each instruction counts one step; they are taken from the script's account by the slice.
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Execute(int floor)
    {
        int steps = Runtime.TakeSlice();

    enter:
        if (_depth < floor)
        {
            Runtime.ReturnSteps(steps);
            return;
        }

        ref Frame frame = ref _frames[_depth - 1];
        var closure = Unsafe.As<LuaClosure>(frame.Function);
        Instruction[] code = closure.Prototype.Code;
        LuaValue[] constants = closure.Prototype.Constants;
        Span<LuaValue> registers = Stack.AsSpan(frame.Base, closure.Prototype.Registers);
        int next = frame.Next;
        while (true)
        {
            Instruction i = code[next++];
            if (--steps < 0) { steps = Runtime.TakeSlice(); }
            switch (i.Op)
            {
                case Op.JumpIfEqual or Op.JumpIfNotEqual:
                    {
                        ref LuaValue a = ref registers[i.A];
                        ref LuaValue b = ref registers[i.B];
                        bool isEqual = a.IsSame(b);
                        if (!isEqual && a.Object is LuaTable { Metatable: not null } && b.Object is LuaTable { Metatable: not null })
                        {
                            frame.Next = next;
                            isEqual = AreEqual(a, b);
                            if (isEqual == (i.Op == Op.JumpIfEqual)) { _frames[_depth - 1].Next = i.C; }
                            goto enter;
                        }

                        if (isEqual == (i.Op == Op.JumpIfEqual)) { next = i.C; }
                        continue;
                    }

                case Op.JumpIfSame:
                    if (registers[i.A].IsSame(constants[i.B])) { next = i.C; }
                    continue;
                case Op.JumpIfNotSame:
                    if (!registers[i.A].IsSame(constants[i.B])) { next = i.C; }
                    continue;
                case Op.JumpIfLess or Op.JumpIfNotLess:
                    {
                        ref LuaValue a = ref registers[i.A];
                        ref LuaValue b = ref registers[i.B];
                        if (a.Object == Marks.Number && b.Object == Marks.Number)
                        {
                            if (a.Double < b.Double == (i.Op == Op.JumpIfLess)) { next = i.C; }
                            continue;
                        }

                        frame.Next = next;
                        if (IsLess(a, b) == (i.Op == Op.JumpIfLess)) { _frames[_depth - 1].Next = i.C; }
                        goto enter;
                    }

                case Op.JumpIfAtMost or Op.JumpIfNotAtMost:
                    {
                        ref LuaValue a = ref registers[i.A];
                        ref LuaValue b = ref registers[i.B];
                        if (a.Object == Marks.Number && b.Object == Marks.Number)
                        {
                            if (a.Double <= b.Double == (i.Op == Op.JumpIfAtMost)) { next = i.C; }
                            continue;
                        }

                        frame.Next = next;
                        if (IsAtMost(a, b) == (i.Op == Op.JumpIfAtMost)) { _frames[_depth - 1].Next = i.C; }
                        goto enter;
                    }

                case Op.JumpIfTrue:
                    if (registers[i.B].IsTrue) { next = i.C; }
                    continue;
                case Op.JumpIfFalse:
                    if (!registers[i.B].IsTrue) { next = i.C; }
                    continue;
                case Op.JumpIfTrueSet or Op.JumpIfFalseSet:
                    if (registers[i.B].IsTrue == (i.Op == Op.JumpIfTrueSet))
                    {
                        registers[i.A] = registers[i.B];
                        next = i.C;
                    }

                    continue;
                case Op.Jump: next = i.C; continue;
                case Op.Move: registers[i.A] = registers[i.B]; continue;
                case Op.LoadConstant: registers[i.A] = constants[i.C]; continue;
                case Op.LoadNil: registers.Slice(i.A, i.B).Clear(); continue;
                case Op.LoadTrue: registers[i.A] = new LuaValue(true); continue;
                case Op.LoadFalse: registers[i.A] = new LuaValue(false); continue;
                case Op.LoadFalseSkip:
                    registers[i.A] = new LuaValue(false);
                    next++;
                    continue;
                case Op.NewCell:
                    Runtime.TakeBytes(32);
                    registers[i.A] = new LuaValue(new Cell { Value = registers[i.A] });
                    continue;
                case Op.GetCell: registers[i.A] = Unsafe.As<Cell>(registers[i.B].Object)!.Value; continue;
                case Op.SetCell: Unsafe.As<Cell>(registers[i.A].Object)!.Value = registers[i.B]; continue;
                case Op.GetCaptured: registers[i.A] = closure.Captured[i.B].Value; continue;
                case Op.SetCaptured:
                    {
                        Cell cell = closure.Captured[i.B];
                        if (cell.IsKept) { cell.Preserve(Runtime); }
                        cell.Value = registers[i.A];
                        continue;
                    }

                case Op.GetGlobal:
                    {
                        ref readonly LuaValue value = ref Runtime.Globals.Get(Unsafe.As<LuaString>(constants[i.C].Object)!);
                        if (value.Object is not null)
                        {
                            registers[i.A] = value;
                            continue;
                        }

                        frame.Next = next;
                        LuaValue found = Index(new LuaValue(Runtime.Globals), constants[i.C]);
                        Stack[_frames[_depth - 1].Base + i.A] = found;
                        goto enter;
                    }

                case Op.SetGlobal:
                    frame.Next = next;
                    SetIndex(new LuaValue(Runtime.Globals), constants[i.C], registers[i.A]);
                    goto enter;
                case Op.GetField:
                    {
                        if (registers[i.B].Object is LuaTable table)
                        {
                            ref readonly LuaValue value = ref table.Get(Unsafe.As<LuaString>(constants[i.C].Object)!);
                            if (value.Object is not null || table.Metatable is null)
                            {
                                registers[i.A] = value;
                                continue;
                            }
                        }

                        frame.Next = next;
                        LuaValue found = Index(registers[i.B], constants[i.C], i.B);
                        Stack[_frames[_depth - 1].Base + i.A] = found;
                        goto enter;
                    }

                case Op.GetIndex:
                    {
                        ref LuaValue key = ref registers[i.C];
                        if (registers[i.B].Object is LuaTable table)
                        {
                            ref readonly LuaValue value = ref key.Object == Marks.Number ? ref table.Get(key.Double) : ref table.Get(key);
                            if (value.Object is not null || table.Metatable is null)
                            {
                                registers[i.A] = value;
                                continue;
                            }
                        }

                        frame.Next = next;
                        LuaValue found = Index(registers[i.B], key, i.B);
                        Stack[_frames[_depth - 1].Base + i.A] = found;
                        goto enter;
                    }

                case Op.GetMethod:
                    {
                        LuaValue holder = registers[i.B];
                        if (holder.Object is LuaTable table && table.Get(Unsafe.As<LuaString>(constants[i.C].Object)!) is { Object: not null } method)
                        {
                            registers[i.A + 1] = holder;
                            registers[i.A] = method;
                            continue;
                        }

                        frame.Next = next;
                        registers[i.A + 1] = holder;
                        LuaValue found = Index(holder, constants[i.C], i.B);
                        Stack[_frames[_depth - 1].Base + i.A] = found;
                        goto enter;
                    }

                case Op.SetField:
                    if (registers[i.A].Object is LuaTable fields && fields.TryReplace(Unsafe.As<LuaString>(constants[i.C].Object)!, registers[i.B])) { continue; }
                    frame.Next = next;
                    SetIndex(registers[i.A], constants[i.C], registers[i.B], i.A);
                    goto enter;
                case Op.SetIndex:
                    {
                        ref LuaValue key = ref registers[i.C];
                        if (key.Object == Marks.Number && registers[i.A].Object is LuaTable table && table.TryReplace(key.Double, registers[i.B])) { continue; }
                        frame.Next = next;
                        SetIndex(registers[i.A], key, registers[i.B], i.A);
                        goto enter;
                    }

                case Op.NewTable: registers[i.A] = new LuaValue(new LuaTable(Runtime, i.B, i.C)); continue;
                case Op.SetList:
                    {
                        int first = frame.Base + i.A + 1;
                        int count = i.B != 0 ? i.B : Top - first;
                        Unsafe.As<LuaTable>(registers[i.A].Object)!.SetRange(i.C + 1, Stack.AsSpan(first, count));
                        continue;
                    }

                case Op.Add:
                    {
                        ref LuaValue b = ref registers[i.B];
                        ref LuaValue c = ref registers[i.C];
                        if (b.Object != Marks.Number || c.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double + c.Double);
                        continue;
                    }

                case Op.Subtract:
                    {
                        ref LuaValue b = ref registers[i.B];
                        ref LuaValue c = ref registers[i.C];
                        if (b.Object != Marks.Number || c.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double - c.Double);
                        continue;
                    }

                case Op.Multiply:
                    {
                        ref LuaValue b = ref registers[i.B];
                        ref LuaValue c = ref registers[i.C];
                        if (b.Object != Marks.Number || c.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double * c.Double);
                        continue;
                    }

                case Op.Divide:
                    {
                        ref LuaValue b = ref registers[i.B];
                        ref LuaValue c = ref registers[i.C];
                        if (b.Object != Marks.Number || c.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double / c.Double);
                        continue;
                    }

                case Op.Modulo:
                    {
                        ref LuaValue b = ref registers[i.B];
                        ref LuaValue c = ref registers[i.C];
                        if (b.Object != Marks.Number || c.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(LuaArithmetic.Modulo(b.Double, c.Double));
                        continue;
                    }

                case Op.Power: goto arithmetic;
                case Op.AddConstant:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double + constants[i.C].Double);
                        continue;
                    }

                case Op.SubtractConstant:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double - constants[i.C].Double);
                        continue;
                    }

                case Op.MultiplyConstant:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double * constants[i.C].Double);
                        continue;
                    }

                case Op.DivideConstant:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(b.Double / constants[i.C].Double);
                        continue;
                    }

                case Op.ModuloConstant:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object != Marks.Number) { goto arithmetic; }
                        registers[i.A].SetNumber(LuaArithmetic.Modulo(b.Double, constants[i.C].Double));
                        continue;
                    }

                case Op.PowerConstant: goto arithmetic;
                case Op.Negate:
                    {
                        ref LuaValue b = ref registers[i.B];
                        if (b.Object == Marks.Number)
                        {
                            registers[i.A].SetNumber(-b.Double);
                            continue;
                        }

                        frame.Next = next;
                        LuaValue negated = Negate(b, i.B);
                        Stack[_frames[_depth - 1].Base + i.A] = negated;
                        goto enter;
                    }

                case Op.Not: registers[i.A] = new LuaValue(!registers[i.B].IsTrue); continue;
                case Op.Length:
                    {
                        if (registers[i.B].Object is LuaTable table)
                        {
                            registers[i.A].SetNumber(table.Length);
                            continue;
                        }

                        frame.Next = next;
                        LuaValue length = LengthOf(registers[i.B], i.B);
                        Stack[_frames[_depth - 1].Base + i.A] = length;
                        goto enter;
                    }

                case Op.Concat:
                    {
                        frame.Next = next;
                        int first = frame.Base + i.B;
                        Concat(first, frame.Base + i.C);
                        Stack[_frames[_depth - 1].Base + i.A] = Stack[first];
                        goto enter;
                    }

                case Op.Closure: registers[i.A] = new LuaValue(MakeClosure(closure, closure.Prototype.Functions[i.C], registers)); continue;
                case Op.Varargs:
                    {
                        int count = Math.Max(frame.Base - frame.Slot - 1 - closure.Prototype.Parameters, 0);
                        int wanted = i.B != 0 ? i.B - 1 : count;
                        int to = frame.Base + i.A;
                        int from = frame.Base - count;
                        frame.Next = next;
                        Runtime.TakeSteps(wanted / ValuesPerStep);
                        EnsureStack(to + wanted + 1);
                        for (int j = 0; j < wanted; j++) { Stack[to + j] = j < count ? Stack[from + j] : default; }
                        if (i.B == 0) { Top = to + count; }
                        goto enter;
                    }

                case Op.Call:
                    {
                        int slot = frame.Base + i.A;
                        frame.Next = next;
                        if (Start(slot, i.B != 0 ? i.B - 1 : Top - slot - 1, i.C - 1) != Started.Yielded) { goto enter; }
                        Runtime.ReturnSteps(steps);
                        return;
                    }

                case Op.TailCall:
                    {
                        int slot = frame.Base + i.A;
                        int count = i.B != 0 ? i.B - 1 : Top - slot - 1;
                        frame.Next = next;
                        if (registers[i.A].Object is LuaClosure)
                        {
                            // It takes the place of this one.
                            int place = frame.Slot;
                            int wanted = frame.Wanted;
                            int left = frame.TailCalls + 1;
                            Stack.AsSpan(slot, count + 1).CopyTo(Stack.AsSpan(place));
                            _depth--;
                            Start(place, count, wanted);
                            _frames[_depth - 1].TailCalls = left;
                            goto enter;
                        }

                        if (Start(slot, count, -1) != Started.Yielded) { goto enter; }
                        Runtime.ReturnSteps(steps);
                        return;
                    }

                case Op.Return:
                    {
                        int first = frame.Base + i.A;
                        int count = i.B != 0 ? i.B - 1 : Top - first;
                        int slot = frame.Slot;
                        int wanted = frame.Wanted;
                        if (count == 1 && wanted == 1) { Stack[slot] = registers[i.A]; }
                        else
                        {
                            Runtime.TakeSteps(count / ValuesPerStep);
                            Stack.AsSpan(first, count).CopyTo(Stack.AsSpan(slot));
                            Settle(slot, count, wanted);
                        }

                        _depth--;
                        goto enter;
                    }

                case Op.PrepareLoop:
                    frame.Next = next;
                    PrepareLoop(registers.Slice(i.A, 3));
                    next = i.C;
                    continue;
                case Op.Loop:
                    {
                        ref LuaValue index = ref registers[i.A];
                        double step = registers[i.A + 2].Double;
                        double value = index.Double + step;
                        if (step > 0 ? value <= registers[i.A + 1].Double : registers[i.A + 1].Double <= value)
                        {
                            index.Double = value;
                            registers[i.A + 3].SetNumber(value);
                            next = i.C;
                        }

                        continue;
                    }

                case Op.Iterate:
                    {
                        if (registers[i.A].Object == Runtime.NextFunction && registers[i.A + 1].Object is LuaTable table)
                        {
                            registers[i.A + 3] = registers[i.A + 2];
                            if (table.TryNext(ref registers[i.A + 3], out LuaValue value))
                            {
                                if (i.B > 1) { registers[i.A + 4] = value; }
                                if (i.B > 2) { registers.Slice(i.A + 5, i.B - 2).Clear(); }
                                continue;
                            }
                        }

                        frame.Next = next;
                        registers.Slice(i.A, 3).CopyTo(registers[(i.A + 3)..]);
                        if (Start(frame.Base + i.A + 3, 2, i.B) != Started.Yielded) { goto enter; }
                        Runtime.ReturnSteps(steps);
                        return;
                    }

                case Op.LoopIfMore:
                    if (registers[i.A + 3].Object is not null)
                    {
                        registers[i.A + 2] = registers[i.A + 3];
                        next = i.C;
                    }

                    continue;
                default: throw Invariant.Unreachable(i.Op);
            }

        arithmetic:
            {
                frame.Next = next;
                bool isConstant = i.Op >= Op.AddConstant;
                LuaValue result = Arithmetic(
                    isConstant ? i.Op - (Op.AddConstant - Op.Add) : i.Op, registers[i.B], isConstant ? constants[i.C] : registers[i.C], i.B, isConstant ? -1 : i.C);
                Stack[_frames[_depth - 1].Base + i.A] = result;
                goto enter;
            }
        }
    }

    private LuaClosure MakeClosure(LuaClosure outer, Prototype prototype, ReadOnlySpan<LuaValue> registers)
    {
        Runtime.TakeBytes(56 + (8 * prototype.Captures.Length));
        Cell[] captured = prototype.Captures.Length == 0 ? [] : new Cell[prototype.Captures.Length];
        for (int i = 0; i < captured.Length; i++)
        {
            Capture capture = prototype.Captures[i];
            captured[i] = capture.IsRegister ? (Cell)registers[capture.Index].Object! : outer.Captured[capture.Index];
        }

        return new LuaClosure(Runtime.NextId(), prototype, captured);
    }

    // Steps back once, as the loop begins with a step.
    private void PrepareLoop(Span<LuaValue> values)
    {
        ReadOnlySpan<string> names = ["initial value", "limit", "step"];
        for (int i = 0; i < values.Length; i++)
        {
            if (!LuaArithmetic.TryNumber(values[i], out double number)) { throw Error($"'for' {names[i]} must be a number"); }
            values[i] = new LuaValue(number);
        }

        values[0].Double -= values[2].Double;
    }
}
