using Quorate.Core;

namespace Quorate.Redis.Machine.Lua;

/// <summary>Where the value of an expression is, or will be.</summary>
internal enum Place
{
    Nowhere, // There is none.
    Nil, True, False,
    Number, // Expression.Number
    String, // K[A]
    Local, // R[A] of a local variable
    Cell, // the cell R[A] of a local variable
    Captured, // the captured cell A
    Global, // named K[A]
    Field, // R[A][K[B]]
    Index, // R[A][R[B]]
    Jump, // true if the conditional jump at A is taken
    Pending, // wherever the instruction at A is told to put it
    Register, // R[A], of no variable
    Call, // the results of the call at A
    Varargs, // ... at A
}

/// <summary>An expression that was read. And, or and comparisons have jumps out of it: to where it is true, and to where it is false.</summary>
internal struct Expression(Place place, int a = 0, int b = 0)
{
    public Place Place = place;
    public int A = a;
    public int B = b;
    public double Number;
    public int WhenTrue = FunctionBuilder.NoJump;
    public int WhenFalse = FunctionBuilder.NoJump;

    public readonly bool HasJumps => WhenTrue != WhenFalse;

    public readonly bool IsNumber => Place == Place.Number && !HasJumps;

    public readonly bool HasManyValues => Place is Place.Call or Place.Varargs;
}

/// <summary>Writes the instructions of one function: which register, which jump goes where.</summary>
/// <remarks>
/// One pass, without a tree: an expression stays a note of its place until somebody wants it in a register ("The Implementation of Lua 5.0", section 7, and the
/// technique of jump lists, Aho et al., "Compilers", 6.7). A jump whose target is not known yet holds in C the next one of its list.
/// </remarks>
internal sealed class FunctionBuilder(Lexer lexer, FunctionBuilder? outer, int line)
{
    public const int NoJump = -1;
    private const int NoRegister = 255;
    private const int MostRegisters = 250;

    public readonly FunctionBuilder? Outer = outer;
    public readonly int Line = line; // 0: the main function.
    public readonly List<LocalVariable> Locals = []; // Those in sight; the register of each is its place.
    public readonly List<Capture> Captures = [];
    public readonly List<Prototype> Functions = [];
    public bool IsVararg;
    public bool UsesVarargs;
    public int FreeRegister;
    private readonly List<Instruction> _code = [];
    private readonly List<int> _lines = [];
    private readonly List<LuaValue> _constants = [];
    private readonly List<LocalName> _names = [];
    private readonly Dictionary<double, int> _numbers = [];
    private readonly Dictionary<LuaString, int> _strings = [];
    private int _registers = 2;

    public int Here => _code.Count;

    public Prototype Finish(string source, string chunkName, int parameters) => new()
    {
        Source = source,
        ChunkName = chunkName,
        Code = [.. _code],
        Lines = [.. _lines],
        Constants = [.. _constants],
        Functions = [.. Functions],
        Captures = [.. Captures],
        Locals = [.. _names],
        Parameters = parameters,
        Registers = _registers,
        IsVararg = IsVararg,
        HasArgTable = IsVararg && !UsesVarargs && Line != 0,
    };

    public int Emit(Op op, int a, int b = 0, int c = 0)
    {
        _code.Add(new Instruction(op, a, b, c));
        _lines.Add(lexer.LastLine);
        return _code.Count - 1;
    }

    /// <summary>A call is said to be where its arguments begin.</summary>
    public void SetLine(int line) => _lines[^1] = line;

    public void Reserve(int count)
    {
        FreeRegister += count;
        if (FreeRegister > MostRegisters) { throw lexer.ErrorHere("function or expression too complex"); }
        _registers = Math.Max(_registers, FreeRegister + 1);
    }

    /// <summary>The variable comes into sight. It is in its register already.</summary>
    public void Enter(LocalVariable variable)
    {
        if (variable.IsCell) { Emit(Op.NewCell, Locals.Count); }
        Locals.Add(variable with { From = Here });
    }

    /// <summary>Variables go out of sight.</summary>
    public void Leave(int count)
    {
        while (Locals.Count > count)
        {
            _names.Add(new LocalName(Locals[^1].Name, (byte)(Locals.Count - 1), Locals[^1].From, Here));
            Locals.RemoveAt(Locals.Count - 1);
        }

        FreeRegister = count;
    }

    public int StringConstant(LuaString text)
    {
        if (_strings.TryGetValue(text, out int index)) { return index; }
        _strings.Add(text, _constants.Count);
        _constants.Add(new LuaValue((object)text));
        return _constants.Count - 1;
    }

    // 0 and -0 are one constant, whichever comes first: Lua 5.1 does so.
    private int NumberConstant(double number)
    {
        if (_numbers.TryGetValue(number, out int index)) { return index; }
        _numbers.Add(number, _constants.Count);
        _constants.Add(new LuaValue(number));
        return _constants.Count - 1;
    }

    // Below 0 if it is none, or has no room in an instruction.
    private int ConstantOf(in Expression e)
    {
        int index = e.HasJumps ? -1 : e.Place switch
        {
            Place.Number => NumberConstant(e.Number),
            Place.String => e.A,
            Place.Nil => WordConstant(default),
            Place.True => WordConstant(new LuaValue(true)),
            Place.False => WordConstant(new LuaValue(false)),
            _ => -1,
        };
        return index <= ushort.MaxValue ? index : -1;
    }

    private int WordConstant(LuaValue word)
    {
        int index = _constants.FindIndex(constant => constant.Object == word.Object);
        if (index >= 0) { return index; }
        _constants.Add(word);
        return _constants.Count - 1;
    }

    // ---- Values

    public void Free(in Expression e)
    {
        if (e.Place == Place.Register && e.A >= Locals.Count)
        {
            FreeRegister--;
            Invariant.Holds(e.A == FreeRegister, $"register {e.A} is freed before {FreeRegister}");
        }
    }

    // The one that was taken last first.
    private void Free(in Expression one, in Expression two)
    {
        bool oneIsLater = one.Place == Place.Register && (two.Place != Place.Register || one.A > two.A);
        Free(oneIsLater ? one : two);
        Free(oneIsLater ? two : one);
    }

    /// <summary>How many values a call, or <c>...</c>, shall give; below 0: all.</summary>
    public void SetResults(in Expression e, int count)
    {
        Instruction instruction = _code[e.A];
        if (e.Place == Place.Call) { instruction.C = count + 1; }
        else
        {
            instruction.B = (ushort)(count + 1);
            instruction.A = (byte)FreeRegister;
            Reserve(1);
        }

        _code[e.A] = instruction;
    }

    /// <summary>How much room a constructor needs.</summary>
    public void SetSizes(int at, int listed, int named) => _code[at] = _code[at] with { B = (ushort)Math.Min(listed, ushort.MaxValue), C = named };

    public void MakeTailCall(in Expression call) => _code[call.A] = _code[call.A] with { Op = Op.TailCall, C = 0 };

    /// <summary>Fetches what is in a variable. Afterwards it is a constant, pending, in a register, or a jump.</summary>
    public void Fetch(ref Expression e)
    {
        switch (e.Place)
        {
            case Place.Local: e.Place = Place.Register; break;
            case Place.Cell: MakePending(ref e, Emit(Op.GetCell, 0, e.A)); break;
            case Place.Captured: MakePending(ref e, Emit(Op.GetCaptured, 0, e.A)); break;
            case Place.Global: MakePending(ref e, Emit(Op.GetGlobal, 0, 0, e.A)); break;
            case Place.Field:
                Free(new Expression(Place.Register, e.A));
                MakePending(ref e, Emit(Op.GetField, 0, e.A, e.B));
                break;
            case Place.Index:
                Free(new Expression(Place.Register, e.A), new Expression(Place.Register, e.B));
                MakePending(ref e, Emit(Op.GetIndex, 0, e.A, e.B));
                break;
            case Place.Varargs:
                _code[e.A] = _code[e.A] with { B = 2 };
                e.Place = Place.Pending;
                break;
            case Place.Call:
                _code[e.A] = _code[e.A] with { C = 2 };
                e.Place = Place.Register;
                e.A = _code[e.A].A;
                break;
        }
    }

    public void ToNextRegister(ref Expression e)
    {
        Fetch(ref e);
        Free(e);
        Reserve(1);
        ToRegister(ref e, FreeRegister - 1);
    }

    public int ToAnyRegister(ref Expression e)
    {
        Fetch(ref e);
        if (e.Place == Place.Register)
        {
            if (!e.HasJumps) { return e.A; }
            if (e.A >= Locals.Count)
            {
                ToRegister(ref e, e.A);
                return e.A;
            }
        }

        ToNextRegister(ref e);
        return e.A;
    }

    public void ToRegister(ref Expression e, int register)
    {
        Load(ref e, register);
        if (e.Place == Place.Jump) { Join(ref e.WhenTrue, e.A); }
        if (e.HasJumps)
        {
            int loadFalse = NoJump;
            int loadTrue = NoJump;
            if (NeedsValue(e.WhenTrue) || NeedsValue(e.WhenFalse))
            {
                int over = e.Place == Place.Jump ? NoJump : EmitJump();
                loadFalse = Emit(Op.LoadFalseSkip, register);
                loadTrue = Emit(Op.LoadTrue, register);
                PatchHere(over);
            }

            Patch(e.WhenFalse, Here, register, loadFalse);
            Patch(e.WhenTrue, Here, register, loadTrue);
        }

        e = new Expression(Place.Register, register);
    }

    /// <summary>Assigns to what stands left of the <c>=</c>.</summary>
    public void Store(in Expression target, ref Expression e)
    {
        if (target.Place == Place.Local)
        {
            Free(e);
            ToRegister(ref e, target.A);
            return;
        }

        int register = ToAnyRegister(ref e);
        _ = target.Place switch
        {
            Place.Cell => Emit(Op.SetCell, target.A, register),
            Place.Captured => Emit(Op.SetCaptured, register, target.A),
            Place.Global => Emit(Op.SetGlobal, register, 0, target.A),
            Place.Field => Emit(Op.SetField, target.A, register, target.B),
            Place.Index => Emit(Op.SetIndex, target.A, register, target.B),
            _ => throw Invariant.Unreachable(target.Place),
        };
        Free(e);
    }

    /// <summary>The table in front of a dot or a bracket becomes a place in it.</summary>
    /// <param name="table">In a register.</param>
    /// <param name="key">A string becomes part of the instruction, anything else is put into a register.</param>
    public void IndexBy(ref Expression table, ref Expression key)
    {
        bool isField = key.Place == Place.String && !key.HasJumps;
        table = new Expression(isField ? Place.Field : Place.Index, table.A, isField ? key.A : ToAnyRegister(ref key));
    }

    /// <summary>The object in front of a colon becomes the method, with the object behind it as its first argument.</summary>
    public void TakeMethod(ref Expression e, int name)
    {
        ToAnyRegister(ref e);
        Free(e);
        int register = FreeRegister;
        Reserve(2);
        Emit(Op.GetMethod, register, e.A, name);
        e = new Expression(Place.Register, register);
    }

    private static void MakePending(ref Expression e, int at)
    {
        e.Place = Place.Pending;
        e.A = at;
    }

    private void Load(ref Expression e, int register)
    {
        Fetch(ref e);
        switch (e.Place)
        {
            case Place.Nil: Emit(Op.LoadNil, register, 1); break;
            case Place.True: Emit(Op.LoadTrue, register); break;
            case Place.False: Emit(Op.LoadFalse, register); break;
            case Place.Number: Emit(Op.LoadConstant, register, 0, NumberConstant(e.Number)); break;
            case Place.String: Emit(Op.LoadConstant, register, 0, e.A); break;
            case Place.Pending: _code[e.A] = _code[e.A] with { A = (byte)register }; break;
            case Place.Register when e.A != register: Emit(Op.Move, register, e.A); break;
            case Place.Jump or Place.Nowhere: return;
        }

        e.Place = Place.Register;
        e.A = register;
    }

    // ---- Operators

    public void Not(ref Expression e)
    {
        Fetch(ref e);
        switch (e.Place)
        {
            case Place.Nil or Place.False: e.Place = Place.True; break;
            case Place.Number or Place.String or Place.True: e.Place = Place.False; break;
            case Place.Jump: Invert(e.A); break;
            default:
                if (e.Place == Place.Pending)
                {
                    Reserve(1);
                    Load(ref e, FreeRegister - 1);
                }

                Free(e);
                MakePending(ref e, Emit(Op.Not, 0, e.A));
                break;
        }

        (e.WhenTrue, e.WhenFalse) = (e.WhenFalse, e.WhenTrue);
        DropValues(e.WhenTrue);
        DropValues(e.WhenFalse);
    }

    /// <summary>Minus or length.</summary>
    public void Unary(Op op, ref Expression e)
    {
        if (op == Op.Negate && e.IsNumber)
        {
            e.Number = -e.Number;
            return;
        }

        ToAnyRegister(ref e);
        Free(e);
        e = new Expression(Place.Pending, Emit(op, 0, e.A));
    }

    /// <summary>An operator was read: puts the left side where it can wait for the right one.</summary>
    public void BeforeRight(Token token, ref Expression left)
    {
        switch (token)
        {
            case Token.And: ContinueIfTrue(ref left); break;
            case Token.Or: ContinueIfFalse(ref left); break;
            case Token.Concat: ToNextRegister(ref left); break;
            case Token.Equal or Token.NotEqual when left.Place == Place.String && !left.HasJumps: break;
            default:
                if (!left.IsNumber) { ToAnyRegister(ref left); }
                break;
        }
    }

    /// <summary>Both sides were read; <paramref name="left"/> becomes the result.</summary>
    public void Binary(Token token, ref Expression left, ref Expression right)
    {
        // The right side was read last, so its registers must be free again before a constant on the left takes one.
        if (token is not (Token.And or Token.Or or Token.Concat) && (right.HasJumps || right.Place is not (Place.Number or Place.String or Place.Nil or Place.True or Place.False)))
        {
            ToAnyRegister(ref right);
        }

        switch (token)
        {
            case Token.And:
                Fetch(ref right);
                Join(ref right.WhenFalse, left.WhenFalse);
                left = right;
                break;
            case Token.Or:
                Fetch(ref right);
                Join(ref right.WhenTrue, left.WhenTrue);
                left = right;
                break;
            case Token.Concat: Concat(ref left, ref right); break;
            case Token.Equal: Compare(Op.JumpIfEqual, ref left, ref right); break;
            case Token.NotEqual: Compare(Op.JumpIfNotEqual, ref left, ref right); break;
            case (Token)'<': Compare(Op.JumpIfLess, ref left, ref right); break;
            case Token.LessOrEqual: Compare(Op.JumpIfAtMost, ref left, ref right); break;
            case (Token)'>':
                Compare(Op.JumpIfLess, ref right, ref left);
                left = right;
                break;
            case Token.GreaterOrEqual:
                Compare(Op.JumpIfAtMost, ref right, ref left);
                left = right;
                break;
            default: Arithmetic((Op)((int)Op.Add + "+-*/%^".IndexOf((char)token, StringComparison.Ordinal)), ref left, ref right); break;
        }
    }

    private void Concat(ref Expression left, ref Expression right)
    {
        if (right.HasJumps) { ToAnyRegister(ref right); } else { Fetch(ref right); }

        // a .. (b .. c) is one instruction over three registers.
        if (right.Place == Place.Pending && _code[right.A] is { Op: Op.Concat } inner && inner.B == left.A + 1)
        {
            Free(left);
            _code[right.A] = inner with { B = (ushort)left.A };
            left = right;
            return;
        }

        ToNextRegister(ref right);
        Free(right);
        Free(left);
        left = new Expression(Place.Pending, Emit(Op.Concat, 0, left.A, right.A));
    }

    private void Arithmetic(Op op, ref Expression left, ref Expression right)
    {
        if (left.IsNumber && right.IsNumber && !(op is Op.Divide or Op.Modulo && right.Number == 0))
        {
            double result = LuaArithmetic.Compute(op, left.Number, right.Number);
            if (!double.IsNaN(result))
            {
                left.Number = result;
                return;
            }
        }

        int constant = right.IsNumber ? ConstantOf(right) : -1;
        if (constant < 0) { ToAnyRegister(ref right); }
        ToAnyRegister(ref left);
        Free(left, right);
        left = new Expression(
            Place.Pending, constant < 0 ? Emit(op, 0, left.A, right.A) : Emit(op + (Op.AddConstant - Op.Add), 0, left.A, constant));
    }

    private void Compare(Op op, ref Expression left, ref Expression right)
    {
        bool isEquality = op is Op.JumpIfEqual or Op.JumpIfNotEqual;
        if (isEquality && ConstantOf(right) < 0 && ConstantOf(left) >= 0) { (left, right) = (right, left); }
        int constant = isEquality ? ConstantOf(right) : -1;
        if (constant < 0) { ToAnyRegister(ref right); }
        ToAnyRegister(ref left);
        Free(left, right);
        left = new Expression(
            Place.Jump, constant < 0 ? Emit(op, left.A, right.A, NoJump) : Emit(op + (Op.JumpIfSame - Op.JumpIfEqual), left.A, constant, NoJump));
    }

    // ---- Jumps

    public int EmitJump() => Emit(Op.Jump, 0, 0, NoJump);

    /// <summary>What follows runs only if it is true; <see cref="Expression.WhenFalse"/> has the jumps away.</summary>
    public void ContinueIfTrue(ref Expression e)
    {
        Fetch(ref e);
        int jump = NoJump;
        if (e.Place == Place.Jump)
        {
            Invert(e.A);
            jump = e.A;
        }
        else if (e.Place is not (Place.Number or Place.String or Place.True)) { jump = JumpIf(false, ref e); }

        Join(ref e.WhenFalse, jump);
        PatchHere(e.WhenTrue);
        e.WhenTrue = NoJump;
    }

    private void ContinueIfFalse(ref Expression e)
    {
        Fetch(ref e);
        int jump = e.Place switch
        {
            Place.Jump => e.A,
            Place.Nil or Place.False => NoJump,
            _ => JumpIf(true, ref e),
        };
        Join(ref e.WhenTrue, jump);
        PatchHere(e.WhenFalse);
        e.WhenFalse = NoJump;
    }

    // Takes the value along, in case that somebody wants it.
    private int JumpIf(bool condition, ref Expression e)
    {
        if (e.Place == Place.Pending && _code[e.A] is { Op: Op.Not } not && e.A == Here - 1)
        {
            _code.RemoveAt(e.A);
            _lines.RemoveAt(e.A);
            return Emit(condition ? Op.JumpIfFalse : Op.JumpIfTrue, 0, not.B, NoJump);
        }

        if (e.Place != Place.Register)
        {
            Reserve(1);
            Load(ref e, FreeRegister - 1);
        }

        Free(e);
        return Emit(condition ? Op.JumpIfTrueSet : Op.JumpIfFalseSet, NoRegister, e.A, NoJump);
    }

    private void Invert(int at) => _code[at] = _code[at] with { Op = (Op)((int)_code[at].Op ^ 1) };

    /// <summary>Adds one list of jumps to another.</summary>
    public void Join(ref int list, int other)
    {
        if (other == NoJump) { return; }
        if (list == NoJump)
        {
            list = other;
            return;
        }

        int last = list;
        while (_code[last].C != NoJump) { last = _code[last].C; }
        _code[last] = _code[last] with { C = other };
    }

    public void PatchHere(int list) => PatchTo(list, Here);

    public void PatchTo(int list, int target) => Patch(list, target, NoRegister, target);

    private void Patch(int list, int target, int register, int targetWithoutValue)
    {
        while (list != NoJump)
        {
            Instruction jump = _code[list];
            bool hasValue = jump.Op is Op.JumpIfTrueSet or Op.JumpIfFalseSet;
            if (hasValue && register != NoRegister && register != jump.B) { jump.A = (byte)register; }
            else if (hasValue) { jump.Op -= 2; }

            int next = jump.C;
            jump.C = hasValue ? target : targetWithoutValue;
            _code[list] = jump;
            list = next;
        }
    }

    private bool NeedsValue(int list)
    {
        for (; list != NoJump; list = _code[list].C)
        {
            if (_code[list].Op is not (Op.JumpIfTrueSet or Op.JumpIfFalseSet)) { return true; }
        }

        return false;
    }

    private void DropValues(int list)
    {
        for (; list != NoJump; list = _code[list].C)
        {
            if (_code[list].Op is Op.JumpIfTrueSet or Op.JumpIfFalseSet) { _code[list] = _code[list] with { Op = _code[list].Op - 2 }; }
        }
    }
}

/// <summary>A local variable in sight.</summary>
/// <param name="Name">As written.</param>
/// <param name="Ordinal">Counts all of the chunk.</param>
/// <param name="IsCell">An inner function uses it.</param>
/// <param name="From">The first instruction that sees it.</param>
internal readonly record struct LocalVariable(string Name, int Ordinal, bool IsCell, int From = 0);
