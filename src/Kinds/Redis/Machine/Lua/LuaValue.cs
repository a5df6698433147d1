using System.Runtime.CompilerServices;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary>What <c>type</c> answers.</summary>
public enum LuaType
{
    /// <summary>No value.</summary>
    Nil,

    /// <summary>True or false.</summary>
    Boolean,

    /// <summary>A double.</summary>
    Number,

    /// <summary>Bytes: what Lua calls a string.</summary>
    Text,

    /// <summary>A <see cref="LuaTable"/>.</summary>
    Table,

    /// <summary>Of Lua or of the host.</summary>
    Function,

    /// <summary>A coroutine.</summary>
    Thread,

    /// <summary>Only <see cref="LuaValue.Null"/>.</summary>
    UserData,
}

/// <summary>A value of Lua: 16 bytes, and numbers need no object. The default is nil.</summary>
public struct LuaValue
{
    internal static readonly string[] TypeNames = ["nil", "boolean", "number", "string", "table", "function", "thread", "userdata"]; // By LuaType.

    // What it refers to; of a number Marks.Number, of nil nothing.
    internal object? Object;
    internal double Double;

    internal LuaValue(object? value)
    {
        Object = value;
        Double = 0;
    }

    /// <summary>A number.</summary>
    public LuaValue(double number)
    {
        Object = Marks.Number;
        Double = number;
    }

    /// <summary>True or false.</summary>
    public LuaValue(bool value)
        : this(value ? Marks.True : Marks.False)
    {
    }

    /// <summary>A string, whose bytes are copied. Not counted for the running script: see <see cref="LuaRuntime.NewString"/>.</summary>
    public LuaValue(ReadOnlySpan<byte> text)
        : this(new LuaString(text.ToArray()))
    {
    }

    /// <summary>A string in UTF-8.</summary>
    public LuaValue(string text)
        : this(new LuaString(Encoding.UTF8.GetBytes(text)))
    {
    }

    /// <summary>A table.</summary>
    public LuaValue(LuaTable table)
        : this((object)table)
    {
    }

    /// <summary>What stands for the null of JSON: <c>cjson.null</c>.</summary>
    public static LuaValue Null => new(Marks.Null);

    /// <summary>Its type.</summary>
    public readonly LuaType Type => Object switch
    {
        null => LuaType.Nil,
        LuaString => LuaType.Text,
        LuaTable => LuaType.Table,
        LuaFunction => LuaType.Function,
        LuaThread => LuaType.Thread,
        _ when Object == Marks.Number => LuaType.Number,
        _ when Object == Marks.Null => LuaType.UserData,
        _ => LuaType.Boolean,
    };

    /// <summary>Whether it is nil.</summary>
    public readonly bool IsNil => Object is null;

    /// <summary>Whether it is a number, and not a string that reads as one.</summary>
    public readonly bool IsNumber => Object == Marks.Number;

    /// <summary>All but nil and false.</summary>
    public readonly bool IsTrue => Object is not null && Object != Marks.False;

    /// <summary>The table, or null if it is none.</summary>
    public readonly LuaTable? Table => Object as LuaTable;

    /// <summary>The number; 0 if it is none.</summary>
    public readonly double Number => Double;

    /// <summary>The bytes of a string; empty if it is none.</summary>
    public readonly ReadOnlyMemory<byte> Bytes => Object is LuaString text ? text.Bytes : default;

    /// <summary>Whether it is this string.</summary>
    public readonly bool Is(ReadOnlySpan<byte> text) => Object is LuaString own && own.Bytes.AsSpan().SequenceEqual(text);

    /// <summary>What <c>type</c> says.</summary>
    public readonly string TypeName => TypeNames[(int)Type];

    /// <summary>Equal without metamethods, as <c>rawequal</c> has it.</summary>
    public readonly bool IsSame(in LuaValue other)
    {
        if (Object == other.Object) { return Object != Marks.Number || Double == other.Double; }
        return Object is LuaString own && other.Object is LuaString text && own.IsSame(text);
    }

    /// <summary>For people who debug.</summary>
    public override readonly string ToString() => Object switch
    {
        null => "nil",
        LuaString text => Encoding.Latin1.GetString(text.Bytes),
        _ => IsNumber ? Encoding.ASCII.GetString(NumberText.Of(Double)) : Object.ToString()!,
    };

    // The mark is there already where numbers replace numbers, and a write of a reference costs more than a comparison.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal void SetNumber(double number)
    {
        if (Object != Marks.Number) { Object = Marks.Number; }
        Double = number;
    }
}

/// <summary>The objects behind values that have none of their own.</summary>
internal static class Marks
{
    public static readonly object Number = new();
    public static readonly object True = new();
    public static readonly object False = new();
    public static readonly object Null = new();
}

/// <summary>What has an identity: tables, functions, coroutines.</summary>
public abstract class LuaObject
{
    /// <summary>Counts within a run, so that <c>tostring</c> and the places in tables are the same on every replica.</summary>
    internal readonly int Id;

    internal LuaObject(int id) => Id = id;
}

/// <summary>Immutable bytes with their hash.</summary>
internal sealed class LuaString(byte[] bytes) : IEquatable<LuaString>
{
    public static readonly LuaString Empty = new([]);

    public readonly byte[] Bytes = bytes;
    private int _hash;

    // Written by whoever asks first; shared constants may be asked on two threads, which write the same.
    public int Hash
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => _hash != 0 ? _hash : _hash = ComputeHash(Bytes);
    }

    public bool IsSame(LuaString other) => this == other || (Hash == other.Hash && Bytes.AsSpan().SequenceEqual(other.Bytes));

    public bool Equals(LuaString? other) => other is not null && IsSame(other);

    public override bool Equals(object? obj) => Equals(obj as LuaString);

    public override int GetHashCode() => Hash;

    public override string ToString() => Encoding.Latin1.GetString(Bytes);

    // Part of what replicas must agree on, as too many equal hashes in a table end a script (LuaTable).
    private static int ComputeHash(ReadOnlySpan<byte> bytes)
    {
        unchecked
        {
            ulong hash = (ulong)bytes.Length * 0x9E3779B97F4A7C15;
            while (bytes.Length >= sizeof(ulong))
            {
                hash = (hash ^ System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(bytes)) * 0xD6E8FEB86659FD93;
                hash ^= hash >> 32;
                bytes = bytes[sizeof(ulong)..];
            }

            ulong last = 0;
            for (int i = 0; i < bytes.Length; i++) { last |= (ulong)bytes[i] << (8 * i); }
            hash = (hash ^ last) * 0xD6E8FEB86659FD93;
            int result = (int)(hash >> 32);
            return result != 0 ? result : 1;
        }
    }
}
