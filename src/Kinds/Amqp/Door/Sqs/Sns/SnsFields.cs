using System.Text;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Reads and validates message attributes with the errors of SNS.</summary>
internal static class SnsFields
{
    private const int MaxCount = 150;

    /// <summary>Reads the attributes of a message.</summary>
    /// <param name="message">The message.</param>
    /// <param name="path">Its place in a batch, as an error names it.</param>
    /// <exception cref="AwsException">One is invalid.</exception>
    public static List<MessageField> Read(Parameters message, string path)
    {
        List<MessageField> fields = message.MapEntries("MessageAttributes").ConvertAll(entry =>
            Read(entry.Text("Name") ?? "", entry.Field("Value") ?? new FormParameters(), path));
        Check(fields);
        return fields;
    }

    /// <summary>Throws unless a message can have these attributes.</summary>
    public static void Check(List<MessageField> fields)
    {
        string? problem = fields.Count > MaxCount ? $"A message can have at most {MaxCount} attributes."
            : fields.DistinctBy(static one => one.Name).Count() < fields.Count
                ? "The names of message attributes must be distinct."
            : fields.Select(ProblemOf).FirstOrDefault(static one => one is not null);
        if (problem is not null) { throw Invalid(problem); }
    }

    private static MessageField Read(string name, Parameters value, string path)
    {
        if (value.Field("DataType") is null)
        {
            throw new AwsException(
                "ValidationError",
                $"1 validation error detected: Value null at '{path}messageAttributes.{SqsErrors.Quote(name)}.member."
                + "dataType' failed to satisfy constraint: Member must not be null");
        }

        var field = MessageField.Parse(name, value);
        (string own, string other) = field.IsBinary ? ("Binary", "String") : ("String", "Binary");
        return field is { HasValidType: true, Value: [] } && value.Field($"{other}Value") is not null
            ? throw Invalid(
                $"The message attribute '{SqsErrors.Quote(name)}' with type '{field.Type}' must use field '{own}'.")
            : field;
    }

    private static string? ProblemOf(MessageField field) => field.Name switch
    {
        var name when Encoding.UTF8.GetByteCount(name) > MessageField.MaxNameBytes =>
            "Length of message attribute name must be less than 256 bytes.",
        var name when SqsText.ForbiddenInName(name) is { } code =>
            $"Invalid non-alphanumeric character '#x{code:X}' was found in the message attribute name. Can only "
            + "include alphanumeric characters, hyphens, underscores, or dots.",
        ['.', ..] => "Invalid message attribute name starting with character '.' was found.",
        [.., '.'] => "Invalid message attribute name ending with character '.' was found.",
        var name when name.Contains("..", StringComparison.Ordinal) =>
            "Message attribute name can not have successive '.' character.",
        var name when field.ValueProblem() is { } problem => $"The message attribute '{name}' {problem}",
        _ => field.Problem(),
    };

    private static AwsException Invalid(string problem) => new("ParameterValueInvalid", problem);
}
