namespace Quorate.Redis.Machine.Lua;

/// <summary>What an instruction does. R[x] is a register, K[x] a constant. The conditional jumps stand in pairs: each is followed by its opposite.</summary>
internal enum Op : byte
{
    JumpIfEqual, // R[A] == R[B]: go to C
    JumpIfNotEqual,
    JumpIfSame, // R[A] == K[B]: go to C
    JumpIfNotSame,
    JumpIfLess, // R[A] < R[B]: go to C
    JumpIfNotLess,
    JumpIfAtMost, // R[A] <= R[B]: go to C
    JumpIfNotAtMost,
    JumpIfTrue, // R[B]: go to C
    JumpIfFalse,
    JumpIfTrueSet, // R[B]: R[A] = R[B], go to C
    JumpIfFalseSet,
    Jump, // go to C
    Move, // R[A] = R[B]
    LoadConstant, // R[A] = K[C]
    LoadNil, // R[A] to R[A+B-1] = nil
    LoadTrue, // R[A] = true
    LoadFalse, // R[A] = false
    LoadFalseSkip, // R[A] = false, and leave the next one out
    NewCell, // R[A] becomes a cell with what R[A] was
    GetCell, // R[A] = what is in the cell R[B]
    SetCell, // what is in the cell R[A] = R[B]
    GetCaptured, // R[A] = what is in the captured cell B
    SetCaptured, // what is in the captured cell B = R[A]
    GetGlobal, // R[A] = the global K[C]
    SetGlobal, // the global K[C] = R[A]
    GetField, // R[A] = R[B][K[C]], a string
    SetField, // R[A][K[C]] = R[B]
    GetIndex, // R[A] = R[B][R[C]]
    SetIndex, // R[A][R[C]] = R[B]
    GetMethod, // R[A+1] = R[B], R[A] = R[B][K[C]]
    NewTable, // R[A] = {} with room for B in the array and C in the hash
    SetList, // R[A][C+1...] = R[A+1] to R[A+B]; B = 0: to the top
    Add, // R[A] = R[B] + R[C]; the six stand in this order, and so do the next
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    AddConstant, // R[A] = R[B] + K[C], a number
    SubtractConstant,
    MultiplyConstant,
    DivideConstant,
    ModuloConstant,
    PowerConstant,
    Negate, // R[A] = -R[B]
    Not, // R[A] = not R[B]
    Length, // R[A] = #R[B]
    Concat, // R[A] = R[B] .. to .. R[C]
    Closure, // R[A] = a new closure of the inner function C
    Varargs, // R[A] to R[A+B-2] = ...; B = 0: all, to the top
    Call, // R[A] to R[A+C-2] = R[A](R[A+1] to R[A+B-1]); B = 0: to the top; C = 0: all results, to the top
    TailCall, // return R[A](R[A+1] to R[A+B-1])
    Return, // return R[A] to R[A+B-2]; B = 0: to the top
    PrepareLoop, // of numbers: R[A] first, R[A+1] limit, R[A+2] step; go to C
    Loop, // step; unless past the limit R[A+3] = R[A], go to C
    Iterate, // R[A+3] to R[A+2+B] = R[A](R[A+1], R[A+2])
    LoopIfMore, // R[A+3] is not nil: R[A+2] = R[A+3], go to C
}

/// <summary>One instruction: 8 bytes.</summary>
internal struct Instruction(Op op, int a, int b, int c)
{
    public Op Op = op;
    public byte A = checked((byte)a);
    public ushort B = checked((ushort)b);
    public int C = c;
}

/// <summary>A variable's name while its register is in use, for the words of errors.</summary>
/// <param name="Name">As written, or <c>(for index)</c> and the like.</param>
/// <param name="Register">Where it is.</param>
/// <param name="From">The first instruction that sees it.</param>
/// <param name="To">The first that does not.</param>
internal readonly record struct LocalName(string Name, byte Register, int From, int To);

/// <summary>Where a closure finds a variable of an outer function when it is made: in a register of the function around it, or among that one's own.</summary>
internal readonly record struct Capture(string Name, bool IsRegister, int Index);

/// <summary>A compiled function. Immutable, so that threads may share it.</summary>
internal sealed class Prototype
{
    public required string Source { get; init; }
    public required string ChunkName { get; init; }
    public required Instruction[] Code { get; init; }
    public required int[] Lines { get; init; }
    public required LuaValue[] Constants { get; init; }
    public required Prototype[] Functions { get; init; }
    public required Capture[] Captures { get; init; }
    public required LocalName[] Locals { get; init; }
    public required int Parameters { get; init; }
    public required int Registers { get; init; }
    public required bool IsVararg { get; init; }

    /// <summary>Lua 5.0's <c>arg</c>, which 5.1 still gives to functions with <c>...</c> that do not use it.</summary>
    public required bool HasArgTable { get; init; }
}
