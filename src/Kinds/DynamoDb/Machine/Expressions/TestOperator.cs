namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The comparisons and functions of conditions. The numbers are stored.</summary>
public enum TestOperator : byte
{
    /// <summary>a = b.</summary>
    Equal = 1,

    /// <summary>a &lt;&gt; b.</summary>
    NotEqual = 2,

    /// <summary>a &lt; b.</summary>
    Less = 3,

    /// <summary>a &lt;= b.</summary>
    LessOrEqual = 4,

    /// <summary>a &gt; b.</summary>
    Greater = 5,

    /// <summary>a &gt;= b.</summary>
    GreaterOrEqual = 6,

    /// <summary>a BETWEEN b AND c.</summary>
    Between = 7,

    /// <summary>begins_with(a, b).</summary>
    BeginsWith = 8,

    /// <summary>a IN (b, c, ...).</summary>
    In = 9,

    /// <summary>contains(a, b).</summary>
    Contains = 10,

    /// <summary>attribute_exists(a).</summary>
    Exists = 11,

    /// <summary>attribute_not_exists(a).</summary>
    NotExists = 12,

    /// <summary>attribute_type(a, b).</summary>
    HasType = 13,
}
