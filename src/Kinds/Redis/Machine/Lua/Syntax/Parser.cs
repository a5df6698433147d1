using System.Globalization;

namespace Quorate.Redis.Machine.Lua;

/// <summary>Lua 5.1's grammar, straight into instructions.</summary>
/// <remarks>
/// Which variables inner functions use is known only when it is too late for the instructions before, so a chunk that has such variables is read twice. In return
/// a variable that no function captures costs nothing, and no list of open variables has to be kept while it runs.
/// </remarks>
internal sealed class Parser
{
    private const int MostLevels = 200;
    private const int MostLocals = 200;
    private const int MostCaptures = 60;
    private const int ListItemsAtOnce = 50;

    private readonly string _source;
    private readonly string _chunkName;
    private readonly Lexer _lexer;
    private readonly HashSet<int> _captured;
    private readonly Dictionary<LuaString, LuaString> _strings = [];
    private FunctionBuilder _function;
    private List<int>? _breaks; // Of the innermost loop.
    private int _locals;
    private int _level;
    private bool _foundCaptured;

    private Parser(byte[] text, string source, int level, HashSet<int> captured)
    {
        _source = source;
        _chunkName = NameOf(source, 60);
        _lexer = new Lexer(text, NameOf(source, 80));
        _function = new FunctionBuilder(_lexer, null, 0) { IsVararg = true };
        _level = level;
        _captured = captured;
    }

    /// <summary>Compiles a chunk.</summary>
    /// <param name="text">The source.</param>
    /// <param name="source">Its name: <c>@</c> and a name that is shown as it is, or any text, which is quoted.</param>
    /// <param name="level">How deep calls are nested already.</param>
    /// <exception cref="LuaSyntaxException">It does not compile.</exception>
    public static Prototype Compile(byte[] text, string source, int level)
    {
        var captured = new HashSet<int>();
        while (true)
        {
            var parser = new Parser(text, source, level, captured);
            Prototype prototype = parser.Chunk();
            if (!parser._foundCaptured) { return prototype; }
        }
    }

    // As errors show it, in so many characters: errors of syntax have more room.
    private static string NameOf(string source, int room)
    {
        if (source.Length > 0 && source[0] == '=') { return source[1..Math.Min(source.Length, room)]; }
        if (source.Length > 0 && source[0] == '@') { return source.Length <= room - 7 ? source[1..] : "..." + source[^(room - 8)..]; }
        int end = source.AsSpan().IndexOfAny('\r', '\n');
        string line = end < 0 ? source : source[..end];
        int most = room - 17;
        return end < 0 && line.Length <= most ? $"[string \"{line}\"]" : $"[string \"{line[..Math.Min(line.Length, most)]}...\"]";
    }

    private Prototype Chunk()
    {
        _lexer.Advance();
        Block();
        Expect(Token.End_of_file);
        return Finish(parameters: 0);
    }

    private Prototype Finish(int parameters)
    {
        _function.Emit(Op.Return, 0, 1);
        _function.Leave(0);
        return _function.Finish(_source, _chunkName, parameters);
    }

    // ---- Tokens

    private bool Accept(Token kind)
    {
        if (_lexer.Kind != kind) { return false; }
        _lexer.Advance();
        return true;
    }

    private void Expect(Token kind)
    {
        if (!Accept(kind)) { throw _lexer.ErrorHere($"'{Lexer.NameOf(kind)}' expected"); }
    }

    private void ExpectEnd(Token kind, Token beginning, int line)
    {
        if (Accept(kind)) { return; }
        throw _lexer.ErrorHere(line == _lexer.Line ? $"'{Lexer.NameOf(kind)}' expected" : string.Create(
            CultureInfo.InvariantCulture, $"'{Lexer.NameOf(kind)}' expected (to close '{Lexer.NameOf(beginning)}' at line {line})"));
    }

    private LuaString Name()
    {
        if (_lexer.Kind != Token.Name) { throw _lexer.ErrorHere("'<name>' expected"); }
        LuaString name = Shared(_lexer.Text);
        _lexer.Advance();
        return name;
    }

    // Equal strings of a chunk are one object: tables find it sooner.
    private LuaString Shared(byte[] text)
    {
        var own = new LuaString(text);
        if (_strings.TryGetValue(own, out LuaString? known)) { return known; }
        _strings.Add(own, own);
        return own;
    }

    private Expression StringOf(LuaString text) => new(Place.String, _function.StringConstant(text));

    private void EnterLevel()
    {
        if (++_level > MostLevels) { throw _lexer.Error("chunk has too many syntax levels"); }
    }

    private LuaSyntaxException TooMany(FunctionBuilder function, int most, string what) => _lexer.Error(string.Create(
        CultureInfo.InvariantCulture, $"{(function.Line == 0 ? "main function" : $"function at line {function.Line}")} has more than {most} {what}"));

    // ---- Variables

    // It comes into sight with FunctionBuilder.Enter, after its value.
    private LocalVariable NewLocal(string name, int others = 0)
    {
        if (_function.Locals.Count + others >= MostLocals) { throw TooMany(_function, MostLocals, "local variables"); }
        int ordinal = _locals++;
        return new LocalVariable(name, ordinal, _captured.Contains(ordinal));
    }

    private Expression Variable(LuaString name)
    {
        string text = name.ToString();
        int local = _function.Locals.FindLastIndex(variable => variable.Name == text);
        if (local >= 0) { return new Expression(_function.Locals[local].IsCell ? Place.Cell : Place.Local, local); }
        int captured = Capture(_function, text);
        return captured >= 0 ? new Expression(Place.Captured, captured) : new Expression(Place.Global, _function.StringConstant(name));
    }

    // Its place among the captured variables of a function; below 0 if no outer function has it.
    private int Capture(FunctionBuilder function, string name)
    {
        int known = function.Captures.FindIndex(capture => capture.Name == name);
        if (known >= 0 || function.Outer is not { } outer) { return known; }
        int local = outer.Locals.FindLastIndex(variable => variable.Name == name);
        int index = local >= 0 ? local : Capture(outer, name);
        if (index < 0) { return -1; }
        if (local >= 0) { _foundCaptured |= _captured.Add(outer.Locals[local].Ordinal); }
        if (function.Captures.Count == MostCaptures) { throw TooMany(function, MostCaptures, "upvalues"); }
        function.Captures.Add(new Capture(name, local >= 0, index));
        return function.Captures.Count - 1;
    }

    // ---- Statements

    private void Block()
    {
        EnterLevel();
        int locals = _function.Locals.Count;
        bool isLast = false;
        while (!isLast && _lexer.Kind is not (Token.Else or Token.ElseIf or Token.End or Token.End_of_file or Token.Until))
        {
            isLast = Statement();
            Accept((Token)';');
            _function.FreeRegister = _function.Locals.Count;
        }

        if (_lexer.Kind != Token.Until) { _function.Leave(locals); }
        _level--;
    }

    // True: nothing may follow in this block.
    private bool Statement()
    {
        int line = _lexer.Line;
        Token kind = _lexer.Kind;
        switch (kind)
        {
            case Token.If: If(line); break;
            case Token.While: While(line); break;
            case Token.Do:
                _lexer.Advance();
                Block();
                ExpectEnd(Token.End, Token.Do, line);
                break;
            case Token.For: For(line); break;
            case Token.Repeat: Repeat(line); break;
            case Token.Function: Function(line); break;
            case Token.Local:
                _lexer.Advance();
                if (Accept(Token.Function)) { LocalFunction(); } else { Local(); }
                break;
            case Token.Return: Return(); break;
            case Token.Break:
                _lexer.Advance();
                if (_breaks is null) { throw _lexer.ErrorHere("no loop to break"); }
                _breaks.Add(_function.EmitJump());
                break;
            default: AssignmentOrCall(); break;
        }

        return kind is Token.Return or Token.Break;
    }

    private void If(int line)
    {
        int toEnd = FunctionBuilder.NoJump;
        int toNext;
        do
        {
            _lexer.Advance();
            toNext = Condition();
            Expect(Token.Then);
            Block();
            if (_lexer.Kind is not (Token.ElseIf or Token.Else)) { continue; }
            _function.Join(ref toEnd, _function.EmitJump());
            _function.PatchHere(toNext);
            toNext = FunctionBuilder.NoJump;
        }
        while (_lexer.Kind == Token.ElseIf);

        if (Accept(Token.Else)) { Block(); }
        _function.PatchHere(toNext);
        _function.PatchHere(toEnd);
        ExpectEnd(Token.End, Token.If, line);
    }

    // The jumps that are taken if it is false.
    private int Condition()
    {
        Expression condition = Expression();
        _function.ContinueIfTrue(ref condition);
        return condition.WhenFalse;
    }

    private void While(int line)
    {
        _lexer.Advance();
        int start = _function.Here;
        int toEnd = Condition();
        Expect(Token.Do);
        LoopBody(() =>
        {
            Block();
            _function.PatchTo(_function.EmitJump(), start);
            ExpectEnd(Token.End, Token.While, line);
            _function.PatchHere(toEnd);
        });
    }

    private void LoopBody(Action body)
    {
        List<int>? outer = _breaks;
        _breaks = [];
        body();
        foreach (int jump in _breaks) { _function.PatchHere(jump); }
        _breaks = outer;
    }

    private void Repeat(int line)
    {
        _lexer.Advance();
        LoopBody(() =>
        {
            int start = _function.Here;
            int locals = _function.Locals.Count;
            Block(); // Its variables are in sight until the condition ends.
            ExpectEnd(Token.Until, Token.Repeat, line);
            _function.PatchTo(Condition(), start);
            _function.Leave(locals);
        });
    }

    private void For(int line)
    {
        _lexer.Advance();
        LuaString name = Name();
        switch (_lexer.Kind)
        {
            case (Token)'=': NumericFor(name, line); break;
            case (Token)',' or Token.In: GenericFor(name, line); break;
            default: throw _lexer.ErrorHere("'=' or 'in' expected");
        }
    }

    private void NumericFor(LuaString name, int line)
    {
        int first = _function.FreeRegister;
        int locals = _function.Locals.Count;
        LocalVariable[] hidden = [NewLocal("(for index)"), NewLocal("(for limit)", 1), NewLocal("(for step)", 2)];
        LocalVariable variable = NewLocal(name.ToString(), 3);
        _lexer.Advance();
        ToNextRegister(Expression());
        Expect((Token)',');
        ToNextRegister(Expression());
        ToNextRegister(Accept((Token)',') ? Expression() : new Expression(Place.Number) { Number = 1 });
        foreach (LocalVariable one in hidden) { _function.Enter(one); }
        Expect(Token.Do);
        int prepare = _function.Emit(Op.PrepareLoop, first, 0, FunctionBuilder.NoJump);
        LoopBody(() =>
        {
            int start = _function.Here;
            _function.Reserve(1);
            _function.Enter(variable);
            Block();
            _function.Leave(locals + 3);
            _function.PatchHere(prepare);
            _function.PatchTo(_function.Emit(Op.Loop, first, 0, FunctionBuilder.NoJump), start);
            _function.SetLine(line);
            ExpectEnd(Token.End, Token.For, line);
        });
        _function.Leave(locals);
    }

    private void GenericFor(LuaString name, int line)
    {
        int first = _function.FreeRegister;
        int locals = _function.Locals.Count;
        LocalVariable[] hidden = [NewLocal("(for generator)"), NewLocal("(for state)", 1), NewLocal("(for control)", 2)];
        List<LocalVariable> variables = [NewLocal(name.ToString(), 3)];
        while (Accept((Token)',')) { variables.Add(NewLocal(Name().ToString(), 3 + variables.Count)); }
        Expect(Token.In);
        int valuesLine = _lexer.Line;
        int count = Expressions(out Expression last);
        Adjust(3, count, last);
        foreach (LocalVariable one in hidden) { _function.Enter(one); }
        Expect(Token.Do);
        int prepare = _function.EmitJump();
        LoopBody(() =>
        {
            int start = _function.Here;
            _function.Reserve(Math.Max(variables.Count, 3)); // The call needs three.
            foreach (LocalVariable variable in variables) { _function.Enter(variable); }
            _function.FreeRegister = _function.Locals.Count;
            Block();
            _function.Leave(locals + 3);
            _function.PatchHere(prepare);
            _function.Emit(Op.Iterate, first, variables.Count);
            _function.SetLine(valuesLine);
            _function.PatchTo(_function.Emit(Op.LoopIfMore, first, 0, FunctionBuilder.NoJump), start);
            ExpectEnd(Token.End, Token.For, line);
        });
        _function.Leave(locals);
    }

    private void Function(int line)
    {
        _lexer.Advance();
        Expression target = Variable(Name());
        bool isMethod = false;
        while (_lexer.Kind is (Token)'.' or (Token)':' && !isMethod)
        {
            isMethod = _lexer.Kind == (Token)':';
            Field(ref target);
        }

        Expression body = Body(isMethod, line);
        _function.Store(target, ref body);
        _function.SetLine(line);
    }

    private void LocalFunction()
    {
        LocalVariable variable = NewLocal(Name().ToString());
        int register = _function.FreeRegister;
        _function.Reserve(1);
        _function.Enter(variable); // In sight of its own body.
        Expression body = Body(isMethod: false, _lexer.Line);
        _function.Store(new Expression(variable.IsCell ? Place.Cell : Place.Local, register), ref body);
    }

    private void Local()
    {
        var variables = new List<LocalVariable>();
        do { variables.Add(NewLocal(Name().ToString(), variables.Count)); }
        while (Accept((Token)','));

        Expression last = default;
        int count = Accept((Token)'=') ? Expressions(out last) : 0;
        Adjust(variables.Count, count, last);
        foreach (LocalVariable variable in variables) { _function.Enter(variable); }
    }

    private void Return()
    {
        _lexer.Advance();
        if (_lexer.Kind is Token.Else or Token.ElseIf or Token.End or Token.End_of_file or Token.Until or (Token)';')
        {
            _function.Emit(Op.Return, 0, 1);
            return;
        }

        int count = Expressions(out Expression last);
        if (last.HasManyValues)
        {
            _function.SetResults(last, -1);
            if (last.Place == Place.Call && count == 1) { _function.MakeTailCall(last); }
            _function.Emit(Op.Return, _function.Locals.Count, 0);
        }
        else if (count == 1) { _function.Emit(Op.Return, _function.ToAnyRegister(ref last), 2); }
        else
        {
            _function.ToNextRegister(ref last);
            _function.Emit(Op.Return, _function.Locals.Count, count + 1);
        }
    }

    private void AssignmentOrCall()
    {
        Expression first = Suffixed();
        if (first.Place == Place.Call)
        {
            _function.SetResults(first, 0);
            return;
        }

        List<Expression> targets = [first];
        while (true)
        {
            if (targets[^1].Place is < Place.Local or > Place.Index) { throw _lexer.ErrorHere("syntax error"); }
            if (!Accept((Token)',')) { break; }
            Expression next = Suffixed();
            if (next.Place == Place.Local) { KeepIndexed(targets, next.A); }
            targets.Add(next);
            if (targets.Count > MostLevels - _level) { throw TooMany(_function, MostLevels - _level, "variables in assignment"); }
        }

        Expect((Token)'=');
        int count = Expressions(out Expression value);
        int last = targets.Count - 1;
        if (count == targets.Count)
        {
            SetOne(ref value);
            _function.Store(targets[last--], ref value);
        }
        else
        {
            Adjust(targets.Count, count, value);
            _function.FreeRegister -= Math.Max(count - targets.Count, 0);
        }

        for (; last >= 0; last--)
        {
            var register = new Expression(Place.Register, _function.FreeRegister - 1);
            _function.Store(targets[last], ref register);
        }
    }

    // In "t[i], i = ..." the assignment to i comes first, but t[i] means the old one.
    private void KeepIndexed(List<Expression> targets, int local)
    {
        int copy = _function.FreeRegister;
        bool isUsed = false;
        for (int i = 0; i < targets.Count; i++)
        {
            Expression target = targets[i];
            if (target.Place is Place.Field or Place.Index && target.A == local) { (target.A, isUsed) = (copy, true); }
            if (target.Place == Place.Index && target.B == local) { (target.B, isUsed) = (copy, true); }
            targets[i] = target;
        }

        if (!isUsed) { return; }
        _function.Emit(Op.Move, copy, local);
        _function.Reserve(1);
    }

    // A call gives one value.
    private void SetOne(ref Expression e)
    {
        if (e.HasManyValues) { _function.Fetch(ref e); }
    }

    // ---- Expressions

    private void ToNextRegister(Expression e) => _function.ToNextRegister(ref e);

    // All but the last are in registers.
    private int Expressions(out Expression last)
    {
        int count = 1;
        last = Expression();
        while (Accept((Token)','))
        {
            _function.ToNextRegister(ref last);
            last = Expression();
            count++;
        }

        return count;
    }

    // Puts so many values into the next registers as there are variables, or leaves the superfluous ones behind them.
    private void Adjust(int variables, int values, Expression last)
    {
        int missing = variables - values;
        if (last.HasManyValues)
        {
            missing = Math.Max(missing + 1, 0);
            _function.SetResults(last, missing);
            if (missing > 1) { _function.Reserve(missing - 1); }
            return;
        }

        if (last.Place != Place.Nowhere) { _function.ToNextRegister(ref last); }
        if (missing <= 0) { return; }
        int register = _function.FreeRegister;
        _function.Reserve(missing);
        _function.Emit(Op.LoadNil, register, missing);
    }

    private Expression Expression(int priority = 0)
    {
        EnterLevel();
        Expression left;
        Token unary = _lexer.Kind;
        if (unary is Token.Not or (Token)'-' or (Token)'#')
        {
            _lexer.Advance();
            left = Expression(UnaryPriority);
            if (unary == Token.Not) { _function.Not(ref left); } else { _function.Unary(unary == (Token)'-' ? Op.Negate : Op.Length, ref left); }
        }
        else { left = Simple(); }

        while (true)
        {
            Token binary = _lexer.Kind;
            (int Left, int Right) power = PriorityOf(binary);
            if (power.Left <= priority) { break; }
            _lexer.Advance();
            _function.BeforeRight(binary, ref left);
            Expression right = Expression(power.Right);
            _function.Binary(binary, ref left, ref right);
        }

        _level--;
        return left;
    }

    private const int UnaryPriority = 8;

    // Right of the operator binds less where it is right associative.
    private static (int Left, int Right) PriorityOf(Token binary) => binary switch
    {
        Token.Or => (1, 1),
        Token.And => (2, 2),
        Token.Equal or Token.NotEqual or Token.LessOrEqual or Token.GreaterOrEqual or (Token)'<' or (Token)'>' => (3, 3),
        Token.Concat => (5, 4),
        (Token)'+' or (Token)'-' => (6, 6),
        (Token)'*' or (Token)'/' or (Token)'%' => (7, 7),
        (Token)'^' => (10, 9),
        _ => (0, 0),
    };

    private Expression Simple()
    {
        Expression e;
        switch (_lexer.Kind)
        {
            case Token.Number: e = new Expression(Place.Number) { Number = _lexer.Number }; break;
            case Token.String: e = StringOf(Shared(_lexer.Text)); break;
            case Token.Nil: e = new Expression(Place.Nil); break;
            case Token.True: e = new Expression(Place.True); break;
            case Token.False: e = new Expression(Place.False); break;
            case Token.Dots:
                if (!_function.IsVararg) { throw _lexer.ErrorHere("cannot use '...' outside a vararg function"); }
                _function.UsesVarargs = true;
                e = new Expression(Place.Varargs, _function.Emit(Op.Varargs, 0, 1));
                break;
            case (Token)'{': return TableConstructor();
            case Token.Function:
                int line = _lexer.Line;
                _lexer.Advance();
                return Body(isMethod: false, line);
            default: return Suffixed();
        }

        _lexer.Advance();
        return e;
    }

    // A name or something in parentheses, with fields, indexes and calls behind it.
    private Expression Suffixed()
    {
        Expression e;
        int line = _lexer.Line;
        if (_lexer.Kind == Token.Name) { e = Variable(Name()); }
        else if (Accept((Token)'('))
        {
            e = Expression();
            ExpectEnd((Token)')', (Token)'(', line);
            _function.Fetch(ref e);
        }
        else { throw _lexer.ErrorHere("unexpected symbol"); }

        while (true)
        {
            switch (_lexer.Kind)
            {
                case (Token)'.': Field(ref e); break;
                case (Token)'[':
                    _function.ToAnyRegister(ref e);
                    Expression key = BracketedKey();
                    _function.IndexBy(ref e, ref key);
                    break;
                case (Token)':':
                    _lexer.Advance();
                    _function.TakeMethod(ref e, _function.StringConstant(Name()));
                    Call(ref e);
                    break;
                case (Token)'(' or Token.String or (Token)'{':
                    _function.ToNextRegister(ref e);
                    Call(ref e);
                    break;
                default: return e;
            }
        }
    }

    private void Field(ref Expression e)
    {
        _function.ToAnyRegister(ref e);
        _lexer.Advance();
        Expression key = StringOf(Name());
        _function.IndexBy(ref e, ref key);
    }

    private Expression BracketedKey()
    {
        _lexer.Advance();
        Expression key = Expression();
        if (key.HasJumps) { _function.ToAnyRegister(ref key); } else { _function.Fetch(ref key); }
        if (key.Place != Place.String) { _function.ToAnyRegister(ref key); }
        Expect((Token)']');
        return key;
    }

    // The function is in the last register, or with the first argument in the last two.
    private void Call(ref Expression function)
    {
        int line = _lexer.Line;
        Expression last = default;
        switch (_lexer.Kind)
        {
            case Token.String:
                last = StringOf(Shared(_lexer.Text));
                _lexer.Advance();
                break;
            case (Token)'{': last = TableConstructor(); break;
            case (Token)'(':
                if (line != _lexer.LastLine) { throw _lexer.ErrorHere("ambiguous syntax (function call x new statement)"); }
                _lexer.Advance();
                if (_lexer.Kind != (Token)')')
                {
                    Expressions(out last);
                    if (last.HasManyValues) { _function.SetResults(last, -1); }
                }

                ExpectEnd((Token)')', (Token)'(', line);
                break;
            default: throw _lexer.ErrorHere("function arguments expected");
        }

        int register = function.A;
        bool isOpen = last.HasManyValues;
        if (!isOpen && last.Place != Place.Nowhere) { _function.ToNextRegister(ref last); }
        int arguments = isOpen ? 0 : _function.FreeRegister - register;
        function = new Expression(Place.Call, _function.Emit(Op.Call, register, arguments, 2));
        _function.SetLine(line);
        _function.FreeRegister = register + 1; // Where the result will be.
    }

    private Expression TableConstructor()
    {
        int line = _lexer.Line;
        int at = _function.Emit(Op.NewTable, 0);
        var table = new Expression(Place.Pending, at);
        _function.ToNextRegister(ref table);
        Expect((Token)'{');
        int listed = 0;
        int waiting = 0; // Values in registers.
        int named = 0;
        Expression last = default;
        while (_lexer.Kind != (Token)'}')
        {
            if (last.Place != Place.Nowhere)
            {
                _function.ToNextRegister(ref last);
                last = default;
                if (waiting == ListItemsAtOnce) { FlushList(table.A, listed, ref waiting); }
            }

            if (_lexer.Kind == (Token)'[' || (_lexer.Kind == Token.Name && _lexer.Peek() == (Token)'='))
            {
                NamedItem(table);
                named++;
            }
            else
            {
                last = Expression();
                listed++;
                waiting++;
            }

            if (!Accept((Token)',') && !Accept((Token)';')) { break; }
        }

        ExpectEnd((Token)'}', (Token)'{', line);
        if (last.HasManyValues)
        {
            _function.SetResults(last, -1);
            _function.Emit(Op.SetList, table.A, 0, listed - waiting);
            listed--;
        }
        else if (waiting > 0)
        {
            if (last.Place != Place.Nowhere) { _function.ToNextRegister(ref last); }
            FlushList(table.A, listed, ref waiting);
        }

        _function.FreeRegister = table.A + 1;
        _function.SetSizes(at, listed, named);
        return table;
    }

    private void FlushList(int table, int listed, ref int waiting)
    {
        _function.Emit(Op.SetList, table, waiting, listed - waiting);
        _function.FreeRegister = table + 1;
        waiting = 0;
    }

    private void NamedItem(Expression table)
    {
        int free = _function.FreeRegister;
        Expression key = _lexer.Kind == Token.Name ? StringOf(Name()) : BracketedKey();
        Expect((Token)'=');
        _function.IndexBy(ref table, ref key);
        Expression value = Expression();
        _function.ToAnyRegister(ref value);
        _function.Store(table, ref value);
        _function.FreeRegister = free;
    }

    private Expression Body(bool isMethod, int line)
    {
        FunctionBuilder outer = _function;
        List<int>? outerBreaks = _breaks;
        _breaks = null;
        _function = new FunctionBuilder(_lexer, outer, line);
        var parameters = new List<LocalVariable>();
        if (isMethod) { parameters.Add(NewLocal("self")); }
        Expect((Token)'(');
        if (_lexer.Kind != (Token)')')
        {
            do
            {
                if (_lexer.Kind == Token.Name) { parameters.Add(NewLocal(Name().ToString(), parameters.Count)); }
                else if (Accept(Token.Dots)) { _function.IsVararg = true; }
                else { throw _lexer.ErrorHere("<name> or '...' expected"); }
            }
            while (!_function.IsVararg && Accept((Token)','));
        }

        int count = parameters.Count;
        if (_function.IsVararg) { parameters.Add(NewLocal("arg", count)); }
        _function.Reserve(parameters.Count);
        foreach (LocalVariable parameter in parameters) { _function.Enter(parameter); }
        Expect((Token)')');
        Block();
        ExpectEnd(Token.End, Token.Function, line);
        Prototype prototype = Finish(count);
        _function = outer;
        _breaks = outerBreaks;
        outer.Functions.Add(prototype);
        return new Expression(Place.Pending, outer.Emit(Op.Closure, 0, 0, outer.Functions.Count - 1));
    }
}
