using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The tests that select one range of sort keys.</summary>
public enum SortOperator : byte
{
    /// <inheritdoc cref="TestOperator.Equal"/>
    Equal = TestOperator.Equal,

    /// <inheritdoc cref="TestOperator.Less"/>
    Less = TestOperator.Less,

    /// <inheritdoc cref="TestOperator.LessOrEqual"/>
    LessOrEqual = TestOperator.LessOrEqual,

    /// <inheritdoc cref="TestOperator.Greater"/>
    Greater = TestOperator.Greater,

    /// <inheritdoc cref="TestOperator.GreaterOrEqual"/>
    GreaterOrEqual = TestOperator.GreaterOrEqual,

    /// <inheritdoc cref="TestOperator.Between"/>
    Between = TestOperator.Between,

    /// <inheritdoc cref="TestOperator.BeginsWith"/>
    BeginsWith = TestOperator.BeginsWith,
}

/// <summary>A range of sort keys. Only BETWEEN has an upper value.</summary>
public sealed record SortCondition(SortOperator Operator, AttributeValue Value, AttributeValue? Upper = null)
{
    /// <summary>Reads a condition. Malformed bytes make the reader fail.</summary>
    public static SortCondition Read(ref ByteReader from)
    {
        var test = (SortOperator)from.U8();
        if (!Enum.IsDefined(test)) { test = ValueFormat.Fail(ref from, SortOperator.Equal); }
        var value = AttributeValue.Read(ref from);
        return new(test, value, test == SortOperator.Between ? AttributeValue.Read(ref from) : null);
    }

    /// <summary>Writes the condition.</summary>
    public void Write(ByteWriter to)
    {
        to.U8((byte)Operator);
        Value.Write(to);
        Upper?.Write(to);
    }

    /// <summary>Whether a sort key lies in the range.</summary>
    public bool Holds(AttributeValue key) => Operator == SortOperator.Between
        ? Comparisons.IsBetween(key, Value, Upper)
        : Comparisons.Holds((TestOperator)Operator, key, Value);

    /// <summary>Returns the matching rows of the form prefix | sort key | anything. The end is excluded.</summary>
    public (byte[] Start, byte[] End) Range(ReadOnlySpan<byte> rowPrefix)
    {
        var to = new ByteWriter();
        to.Raw(rowPrefix);
        if (Operator == SortOperator.BeginsWith) { KeyEncoding.WritePrefix(to, Value); }
        else { KeyEncoding.Write(to, Value); }

        byte[] key = to.ToArray();
        return Operator switch
        {
            SortOperator.Less => (rowPrefix.ToArray(), key),
            SortOperator.LessOrEqual => (rowPrefix.ToArray(), TableRows.End(key)),
            SortOperator.Greater => (TableRows.End(key), TableRows.End(rowPrefix)),
            SortOperator.GreaterOrEqual => (key, TableRows.End(rowPrefix)),
            SortOperator.Between => (key, TableRows.End([.. rowPrefix, .. KeyEncoding.Encode(Upper!)])),
            _ => (key, TableRows.End(key)),
        };
    }
}
