using System.Text;
using System.Text.Json;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;
using Xunit;

namespace Quorate.Amqp.Tests.Sqs;

public sealed class SqsParserTests
{
    private const string Form = "MessageAttribute.10.Name=b&MessageAttribute.10.Value.DataType=Binary"
        + "&MessageAttribute.10.Value.BinaryValue=AP8%3D&MessageAttribute.9.Name=a"
        + "&MessageAttribute.9.Value.DataType=String.x&MessageAttribute.9.Value.StringValue=%C3%BC+%2B"
        + "&AttributeName=All&DelaySeconds=5&Attribute.Name=Policy&Attribute.Value=%7B%22Effect%22%3A%22Allow%22%7D";

    private const string Json = """
        {"MessageAttributes":{"a":{"DataType":"String.x","StringValue":"ü +"},
        "b":{"DataType":"Binary","BinaryValue":"AP8="}},"AttributeNames":["All"],"DelaySeconds":5,
        "Attributes":{"Policy":"{\"Effect\":\"Allow\"}"}}
        """;

    [Fact]
    public void Both_dialects_give_the_same_parameters()
    {
        const string Expected = """a String.x C3BC202B, b Binary 00FF; All; 5; {"Effect":"Allow"}""";
        Assert.Equal(Expected, ReadAll(Parse(Encoding.UTF8.GetBytes(Form), isJson: false)));
        Assert.Equal(Expected, ReadAll(Parse(Encoding.UTF8.GetBytes(Json), isJson: true)));
    }

    [Theory]
    [InlineData(Form, false)]
    [InlineData(Json, true)]
    public void A_damaged_request_is_read_or_gets_an_error_of_the_protocol(string text, bool isJson)
    {
        var random = new Prng(1);
        int refused = 0;
        for (int round = 0; round < 2000; round++)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(text.Replace('ü', 'u'));
            for (int left = random.Below(2); left >= 0; left--)
            {
                bytes[random.Below(bytes.Length)] = bytes[random.Below(bytes.Length)];
            }

            Exception? failure = Record.Exception(() => ReadAll(Parse(bytes, isJson)));
            Assert.True(failure is null or AwsException or HttpException or JsonException, $"{failure}");
            refused += failure is AwsException ? 1 : 0;
        }

        Assert.InRange(refused, 100, 1900);
    }

    // The digest is that of moto's tests, which AWS's SDKs accept.
    [Fact]
    public void The_digest_of_attributes_is_that_of_SQS() => Assert.Equal(
        "049075255ebc53fb95f7f9f3cedf3c50",
        MessageField.Digest(
        [
            Field("id", "String", "453ae55e-f03b-21a6-a4b1-70c2e2e8fe71"), Field("mybin", "Binary", "kekchebukek"),
            Field("timestamp", "Number.java.lang.Long", "1603134247654"),
            Field("contentType", "String", "application/json"),
        ]));

    [Theory]
    [InlineData("VisibilityTimeout", "43201", "InvalidAttributeValue")]
    [InlineData("MessageRetentionPeriod", "59", "InvalidAttributeValue")]
    [InlineData("QueueArn", "x", "InvalidAttributeName")]
    [InlineData("KmsMasterKeyId", "alias/aws/sqs", "InvalidAttributeValue")]
    [InlineData("Policy", """{"Statement":[{"Effect":"Deny"}]}""", "InvalidAttributeValue")]
    [InlineData("RedrivePolicy", "[]", "InvalidAttributeValue")]
    [InlineData("RedrivePolicy", """{"maxReceiveCount":"\ud800"}""", "InvalidAttributeValue")]
    [InlineData("RedrivePolicy", """{"maxReceiveCount":1,"deadLetterTargetArn":"dead"}""", "InvalidParameterValue")]
    public void An_attribute_that_cannot_take_effect_is_refused(string name, string value, string code)
    {
        byte[] form = Encoding.UTF8.GetBytes($"Attribute.1.Name={name}&Attribute.1.Value={value}");
        Assert.Equal(code, Assert.Throws<AwsException>(() => QueueAttributes.Read(Parse(form, isJson: false))).Code);
    }

    [Fact]
    public void Attributes_return_exactly_even_if_they_cannot_be_headers()
    {
        List<MessageField> fields =
        [
            Field("n", "Number.int", "007"), Field("pi", "Number", "3.14"), Field("CC", "String", "boss"),
            Field(new('n', 256), "String", "long"), Field("large", "Binary", new('x', 200_000)),
        ];
        Assert.True(Message.TryParse(new SqsMessage("id", fields).Encode("q", "body"u8).Span, out Message stored));
        Assert.Equal(Describe(fields), Describe(SqsMessage.Of(default, stored).Fields));
        Assert.Equal(
            ["n l 7", "pi S 3.14"],
            stored.Properties.Headers.Fields().Select(static one => $"{one.Name} {one.Value.Type} {one.Value}"));
    }

    [Fact]
    public void The_headers_that_SQS_can_carry_become_attributes()
    {
        FieldTable headers = TestQueues.Table(
            ("s", "a"), ("n", -1), ("t", true), ("raw", "\0"), ("empty", ""), ("a b", "c"), ("list", (string[])["x"]),
            ("nan", FieldValue.Of(double.NaN)), ("x-last-death-queue", "work"));
        var message =
            SqsMessage.Of(default, new() { HasDied = true, Properties = default(MessageProperties).With(headers) });
        Assert.Equal("s String 61, n Number 2D31, t String 74727565, raw Binary 00", Describe(message.Fields));
        Assert.Equal("work", message.Source);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("00", false)]
    [InlineData("C3", false)]
    [InlineData("EDA080", false)]
    [InlineData("EFBFBF", false)]
    [InlineData("090A0D7FEFBFBDF09F9880", true)]
    public void A_body_is_text_only_if_XML_can_carry_it(string hex, bool isText)
    {
        byte[] body = Convert.FromHexString(hex);
        Assert.Equal(isText, SqsText.IsText(body));
        Assert.Equal(body, Convert.FromBase64String(Encoding.UTF8.GetString(SqsMessage.Wrap(body)).Split(',')[1]));
    }

    private static MessageField Field(string name, string type, string value) =>
        new(name, type, Encoding.UTF8.GetBytes(value));

    private static Parameters Parse(byte[] body, bool isJson) =>
        isJson ? new JsonParameters(JsonElement.Parse(body)) : FormParameters.Parse(new(), body);

    private static string Describe(List<MessageField> fields) =>
        string.Join(", ", fields.Select(static one => $"{one.Name} {one.Type} {Convert.ToHexString(one.Value)}"));

    private static string ReadAll(Parameters input) =>
        $"{Describe(MessageField.Read(input))}; {string.Concat(input.Texts("AttributeNames"))}; "
        + $"{input.Number("DelaySeconds", 0, 900)}; {QueueAttributes.Read(input)["Policy"]}";
}
