namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>DynamoDB's errors for an update that does not fit its item.</summary>
internal static class UpdateErrors
{
    public static ValidationException MissingAttribute() =>
        new("The provided expression refers to an attribute that does not exist in the item");

    public static ValidationException WrongType() =>
        new("An operand in the update expression has an incorrect data type");

    public static ValidationException Mismatch() => new("Type mismatch for attribute to update");

    public static ValidationException InvalidPath() =>
        new("The document path provided in the update expression is invalid for update");

    public static ValidationException TooDeep() => new("Nesting Levels have exceeded supported limits");

    public static void CheckSize(int bytes)
    {
        if (bytes > TableLimits.MaxItemBytes)
        {
            throw new ValidationException("Item size to update has exceeded the maximum allowed size");
        }
    }
}
