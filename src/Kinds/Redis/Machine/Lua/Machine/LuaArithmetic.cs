using Quorate.Core;

namespace Quorate.Redis.Machine.Lua;

/// <summary>Arithmetic on doubles, and what strings are in it.</summary>
internal static class LuaArithmetic
{
    public static double Compute(Op op, double left, double right) => op switch
    {
        Op.Add => left + right,
        Op.Subtract => left - right,
        Op.Multiply => left * right,
        Op.Divide => left / right,
        Op.Modulo => Modulo(left, right),
        Op.Power => ExactMath.Pow(left, right),
        _ => throw Invariant.Unreachable(op),
    };

    /// <summary>a - floor(a / b) * b: it has the sign of the divisor, and is inexact where that formula is.</summary>
    public static double Modulo(double left, double right) => left - (Math.Floor(left / right) * right);

    /// <summary>The number itself, or what a string reads as.</summary>
    public static bool TryNumber(in LuaValue value, out double number)
    {
        number = value.Double;
        return value.IsNumber || (value.Object is LuaString text && NumberText.TryRead(text.Bytes, out number));
    }

    /// <summary>The string itself, or what a number is written as.</summary>
    public static byte[]? TextOf(in LuaValue value) => value.Object is LuaString text ? text.Bytes : value.IsNumber ? NumberText.Of(value.Double) : null;
}
