namespace Quorate.DynamoDb.Machine.Values;

/// <summary>The types of values, named as in DynamoDB's JSON. The numbers are stored.</summary>
public enum AttributeType : byte
{
    /// <summary>A string.</summary>
    S = 1,

    /// <summary>A number.</summary>
    N = 2,

    /// <summary>A sequence of bytes.</summary>
    B = 3,

    /// <summary>True or false.</summary>
    BOOL = 4,

    /// <summary>The null value.</summary>
    NULL = 5,

    /// <summary>A list of values of any types.</summary>
    L = 6,

    /// <summary>A map from names to values of any types.</summary>
    M = 7,

    /// <summary>A set of strings.</summary>
    SS = 8,

    /// <summary>A set of numbers.</summary>
    NS = 9,

    /// <summary>A set of byte sequences.</summary>
    BS = 10,
}
